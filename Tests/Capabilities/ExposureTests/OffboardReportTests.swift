import Testing

@testable import Exposure

struct OffboardReportTests {
    @Test(arguments: [[], ["eu-west-1"]])
    func emptyListNamesTheRegionsThatWereNotChecked(otherRegions: [String]) {
        let access = PersonAccess(.init(grantee: "alice@example.org"), sharedAddresses: [], otherRegions: otherRegions)
        let text = OffboardReport(access: access, isDryRun: true, exposure: .init()).text(isRotating: false)
        #expect(text.contains("No value that they read or wrote still works") == otherRegions.isEmpty)
        #expect(text.contains("Not checked: what they read, wrote or granted in eu-west-1") == !otherRegions.isEmpty)
    }
}
