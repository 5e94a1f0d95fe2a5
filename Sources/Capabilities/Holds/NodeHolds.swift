internal import FoundationEssentials
internal import NIOCore
internal import Secrets

/// One node's answer to a query for holds: `length | header as JSON | rows`. Replicas share a group in the header, and
/// each adds only a row of 24 bytes.
struct NodeHolds {
    struct Header: Codable {
        let node: UInt64
        /// The time since the node last lost holds, or could not take or check one; nil if it never has.
        let timeSinceGap: Duration?
        /// The time since each other node that takes holds was last seen.
        let timeSinceSeenByNode: [UInt64: Duration]
        var groups: [Group] = []

        func isComplete(after recoveryTime: Duration, answeringNodes: Set<UInt64>) -> Bool {
            timeSinceGap ?? recoveryTime >= recoveryTime
                && timeSinceSeenByNode.allSatisfy { $0.value >= recoveryTime || answeringNodes.contains($0.key) }
        }
    }

    struct Group: Codable {
        /// Its ``Hold/host`` is ``Hold/otherHosts``.
        let hold: Hold
        var names: [Name] = []
    }

    struct Name: Codable, Equatable {
        let host: String
        let caller: String
    }

    struct Row {
        let key: UInt128
        /// The time from the statement to the query's arrival, so that the clocks of two nodes are never compared.
        let ageMilliseconds: Int32
        /// The group's position above the lowest byte. That byte is the position of the name, or ``unnamed``.
        let reference: UInt32
    }

    private static let namesPerGroupMax = 20
    /// Beyond this, a group gets only two names, which keeps the answer of a large fleet cheap.
    private static let namesMax = 400
    private static let unnamed = 255

    var header: Header
    private(set) var rows: [Row] = []
    private var groupPositions: [HoldGroupKey: Int] = [:]
    private var nameCount = 0

    private struct HoldGroupKey: Hashable {
        let owner: String
        let group: Hold
    }

    init(_ header: Header) { self.header = header }

    mutating func add(_ statement: HoldStatement, versions: [Hold.Version], age: Duration) {
        var hold = statement.hold
        hold.versions = versions
        // All releases of a caller share one group.
        if versions.isEmpty { (hold.host, hold.program, hold.caller) = ("", "", "") }
        let name = Name(host: hold.host, caller: hold.caller)
        let key = HoldGroupKey(owner: statement.owner, group: hold.group)
        let position = groupPositions[key] ?? header.groups.count
        if position == header.groups.count {
            groupPositions[key] = position
            hold.host = Hold.otherHosts
            header.groups.append(Group(hold: hold))
        }
        let count = header.groups[position].names.count
        var namePosition = header.groups[position].names.firstIndex(of: name) ?? Self.unnamed
        if namePosition == Self.unnamed, count < (nameCount < Self.namesMax ? Self.namesPerGroupMax : 2) {
            header.groups[position].names.append(name)
            nameCount += 1
            namePosition = count
        }
        rows.append(
            Row(
                key: statement.key, ageMilliseconds: Int32(clamping: Int64(age / .milliseconds(1))),
                reference: UInt32(position << 8 | namePosition)))
    }

    /// Returns the newest statement of each hold, also if it is a release, with those that are alike counted together.
    static func merge(_ answers: [NodeHolds]) -> [Hold] {
        var newest = [UInt128: (row: Row, answer: Int)](minimumCapacity: answers.reduce(0) { $0 + $1.rows.count })
        for (number, answer) in answers.enumerated() {
            for row in answer.rows where row.ageMilliseconds < newest[row.key]?.row.ageMilliseconds ?? .max {
                newest[row.key] = (row, number)
            }
        }
        var countsByAnswer = [[UInt32: Int]](repeating: [:], count: answers.count)
        for (row, number) in newest.values { countsByAnswer[number][row.reference, default: 0] += 1 }
        var counts: [Hold: Int] = [:]
        for (answer, references) in zip(answers, countsByAnswer) {
            for (reference, count) in references {
                let group = answer.header.groups[Int(reference >> 8)]
                var hold = group.hold
                if let name = group.names.dropFirst(Int(reference & 255)).first {
                    (hold.host, hold.caller) = (name.host, name.caller)
                }
                counts[hold, default: 0] += count
            }
        }
        return counts.map { hold, count in
            var hold = hold
            hold.count = count
            return hold
        }
    }

    var encoded: ByteBuffer {
        let json = (try? JSONEncoder().encode(header)) ?? Data()
        var buffer = ByteBuffer(integer: UInt32(json.count))
        buffer.writeBytes(json)
        for row in rows { buffer.writeMultipleIntegers(row.key, row.ageMilliseconds, row.reference) }
        return buffer
    }

    /// Returns nil for the empty answer of a node that is starting, or that runs release 0.13.0.
    init?(decoding buffer: ByteBuffer) {
        var buffer = buffer
        guard let json = buffer.readLengthPrefixedSlice(as: UInt32.self),
            let header = try? JSONDecoder().decode(Header.self, from: Data(json.readableBytesView))
        else { return nil }
        self.header = header
        while let (key, age, reference) = buffer.readMultipleIntegers(as: (UInt128, Int32, UInt32).self) {
            guard reference >> 8 < header.groups.count else { return nil }
            rows.append(Row(key: key, ageMilliseconds: age, reference: reference))
        }
    }
}
