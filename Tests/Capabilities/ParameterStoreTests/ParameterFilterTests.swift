import Testing

@testable import API
@testable import ParameterStore

@Suite struct ParameterFilterTests {
    /// The check runs on an event loop. Comparing each key with all earlier ones would take minutes here.
    @Test func findsADuplicateAmongManyKeys() throws {
        let filters = (0..<50_000).map { FilterInput(key: "tag:\($0)", option: nil, values: []) }
        _ = try ParameterFilters(filters, keys: [.tag])
        let error = #expect(throws: APIError.self) { try ParameterFilters(filters + [filters[0]], keys: [.tag]) }
        #expect(error?.code == .ssm("InvalidFilterKey"))
    }
}
