import Testing

@testable import ArgumentParser
@testable import conclave

/// ArgumentParser validates declarations only in SwiftPM's debug configuration, which the scripts do not build.
struct CommandDeclarationTests {
    private struct RepeatedName: ParsableArguments {
        @Flag(name: .short) var force = false
        @Flag(name: .short) var fresh = false
    }

    /// Returns the type, and all option groups and subcommands below it.
    private func declarations(under type: any ParsableArguments.Type) -> [any ParsableArguments.Type] {
        let groups = Mirror(reflecting: type.init()).children.compactMap { ($0.value as? any AnyOptionGroup)?.members }
        let subcommands = (type as? any ParsableCommand.Type)?.configuration.subcommands ?? []
        return [type] + groups.flatMap(declarations) + subcommands.flatMap { declarations(under: $0) }
    }

    @Test func everyCommandAndOptionGroupIsValid() throws {
        let all = declarations(under: Conclave.self)
        #expect(all.contains { $0 == OperatorInit.self } && all.contains { $0 == ServeFlags.self })
        for type in all { try type._validate(parent: nil) }
    }

    @Test func validationNoticesARepeatedName() {
        #expect(throws: ParsableArgumentsValidationError.self) { try RepeatedName._validate(parent: nil) }
    }
}

private protocol AnyOptionGroup {
    var members: any ParsableArguments.Type { get }
}

extension OptionGroup: AnyOptionGroup {
    fileprivate var members: any ParsableArguments.Type { Value.self }
}
