import Testing

@testable import conclave_check

@Suite("Histories of a parameter")
struct ParameterHistoryTests {
    private func history(_ steps: (inout Lines) -> Void) throws -> Int {
        var lines = Lines()
        lines.write("create", 7, version: 1)
        steps(&lines)
        return Int(try lines.exitCode())
    }

    @Test("each write takes the next version", arguments: [(1, 1), (2, 0), (3, 1)])
    func nextVersion(version: Int, exitCode: Int) throws {
        #expect(try history { $0.write("put", 8, version: version) } == exitCode)
    }

    @Test(
        "a write of unknown outcome explains a version gap, unless its value is absent at the end",
        arguments: [("[]", 0), ("[8]", 1)])
    func gap(absent: String, exitCode: Int) throws {
        let found = try history { lines in
            lines.add("parameter", "p", "put", #"{"value":8}"#, "unknown")
            lines.write("put", 9, version: 3)
            lines.add("parameter", "p", "settle", "{}", "ok", #"{"present":[7,9],"absent":\#(absent)}"#)
        }
        #expect(found == exitCode)
    }

    @Test(
        "a refused create uses no version, and a read returns the newest",
        arguments: [(7, 1, 0), (7, 2, 1), (8, 2, 1), (0, 0, 1)])
    func refusal(value: Int, version: Int, exitCode: Int) throws {
        let found = try history { lines in
            lines.add("parameter", "p", "create", #"{"value":8}"#, "ok", #"{"done":false}"#)
            lines.add("parameter", "p", "get", "{}", "ok", #"{"value":\#(value),"version":\#(version)}"#)
        }
        #expect(found == exitCode)
    }

    @Test("version numbers restart after a deletion", arguments: [(1, 0), (2, 1)])
    func deletion(version: Int, exitCode: Int) throws {
        let found = try history { lines in
            lines.add("parameter", "p", "delete", "{}", "ok", #"{"done":true}"#)
            lines.add("parameter", "p", "delete", "{}", "ok", #"{"done":false}"#)
            lines.write("put", 8, version: version)
        }
        #expect(found == exitCode)
    }
}

extension Lines {
    fileprivate mutating func write(_ op: String, _ value: Int, version: Int) {
        add("parameter", "p", op, #"{"value":\#(value)}"#, "ok", #"{"done":true,"version":\#(version)}"#)
    }
}
