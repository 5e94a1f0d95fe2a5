import Encodings
import Node
import Raft
import Testing

@testable import Operator
@testable import State

struct PublicNamesTests {
    private static let name = "secrets.example.org"

    /// Node N has the addresses `nN.example.org` and 10.0.0.N. Node 9 is removed.
    private func nodes(_ count: Int, api: (UInt64) -> String = { "n\($0).example.org:8443" }) throws -> [NodeRecord] {
        let time = Timestamp(millisecondsSince1970: 0)
        return try (Array(1...UInt64(count)) + [9]).map { id in
            NodeRecord(
                id: NodeID(id), peerAddress: try #require(NodeAddress("10.0.0.\(id):8444")),
                apiAddress: try #require(NodeAddress(api(id))), publicKeys: [], addedAt: time,
                state: id == 9 ? .removed(at: time) : .active, version: "1")
        }
    }

    /// The names of each certificate, with commas. A leading `!` marks the operator's own.
    private func reports(_ certificates: [String]) -> [PublicNames.Report] {
        certificates.map {
            .init(
                names: $0.trimmingPrefix("!").split(separator: ",").map(String.init),
                isOperatorSupplied: $0.first == "!")
        }
    }

    /// Returns the finding of the last node.
    private func finding(_ certificates: String..., nodes: [NodeRecord]? = nil) throws -> Finding? {
        let reports = reports(certificates)
        return PublicNames(peers: reports.dropLast(), nodes: try nodes ?? self.nodes(reports.count))
            .finding(for: try #require(reports.last), ofNode: UInt64(reports.count))
    }

    private func inheritable(_ certificates: String...) throws -> [String] {
        PublicNames(peers: reports(certificates), nodes: try nodes(certificates.count + 1)).inheritable
    }

    @Test func `a node that lacks the others' name gets a warning`() throws {
        let name = Self.name
        let found = try #require(try finding("n1.example.org,\(name)", "n2.example.org,\(name)", "n3.example.org"))
        #expect(found.severity == .warning && found.subject == "node 3" && found.text.contains("have: \(name). "))
        #expect(found.advice == "Add \(name) to tls-names of node 3, and restart it.")
        #expect(try finding(name, "")?.severity == .warning)
        #expect(try finding(name, name, "secrets.exmaple.org")?.severity == .warning)
        #expect(try finding(name, name, "", "")?.severity == .warning)
    }

    @Test func `the name of only one of several nodes is advice`() throws {
        #expect(try finding(Self.name, "", "")?.severity == .advice)
    }

    @Test func `addresses and aliases of single nodes are no public names`() throws {
        #expect(try finding("n1.example.org,10.0.0.1", "n2.example.org,10.0.0.2", "n3.example.org") == nil)
        #expect(try finding("a,\(Self.name)", "b,\(Self.name)", Self.name) == nil)
        #expect(try finding("a", "b", "") == nil && finding("a", "b") == nil)
        let older = "!n1.example.org,n2.example.org,n9.example.org"
        #expect(try finding(older, older, "!n3.example.org") == nil)
    }

    @Test func `an advertised host is public only if it is a proxy's`() throws {
        let behindProxy = try nodes(3) { $0 < 3 ? "proxy:443" : "n\($0):8443" }
        #expect(try finding("proxy", "proxy", "n3", nodes: behindProxy)?.severity == .warning)
        let onOneMachine = try nodes(3) { $0 < 3 ? "machine:844\($0)" : "n\($0):8443" }
        #expect(try finding("machine", "machine", "n3", nodes: onOneMachine) == nil)
    }

    @Test func `a wildcard stands for one label`() throws {
        #expect(try finding(Self.name, Self.name, "!*.example.org") == nil)
        #expect(try finding("!*.example.org", "!*.example.org", "!\(Self.name)") == nil)
        #expect(try finding("a.b.example.org", "a.b.example.org", "!*.example.org")?.advice.contains("SIGHUP") == true)
        let advice = try finding("!*.example.org", "!*.example.org", "n3.example.org")?.advice
        #expect(advice?.contains("a certificate like the others'") == true)
    }

    @Test func `a joining node inherits only public names that the cluster has issued`() throws {
        #expect(try inheritable("n1.example.org,10.0.0.1,\(Self.name)") == [Self.name])
        #expect(try inheritable("a,\(Self.name)", "b,\(Self.name)") == [Self.name])
        #expect(try inheritable(Self.name, "") == [Self.name])
        #expect(try inheritable("!\(Self.name)", "!\(Self.name)").isEmpty)
    }
}
