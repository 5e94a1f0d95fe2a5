internal import Crypto

/// An Aho-Corasick automaton, which finds all patterns in a stream in linear time.
///
/// A state stands for the longest end of the stream with which a pattern begins. Nodes are stored by depth, so siblings
/// are adjacent. The shallow nodes, which most bytes visit, also have a table of their next states.
///
/// `@unchecked Sendable`: the nodes and the table are written only in `init`. They spell the patterns, so they are in
/// memory that can be wiped.
final class PatternMatcher: @unchecked Sendable {
    struct Pattern {
        let text: SecretBytes
        /// Requires a text of at most `wordByteCountMax` bytes.
        var isWholeWord = false
    }

    struct Node {
        /// The length of the node's text.
        var depth: Int32 = 0
        /// The length of the longest pattern with which the text ends, or 0. Whole words do not count.
        var matchLength: Int32 = 0
        /// Bit `n` is set if the text ends with a whole-word pattern of `n` bytes.
        var wordLengths: UInt8 = 0
        fileprivate var byte: UInt8 = 0
        fileprivate var childCount: UInt16 = 0
        fileprivate var firstChild: State = 0
        /// The node of the longest proper suffix of the text.
        fileprivate var fallback: State = 0
    }

    /// The index of a node.
    typealias State = Int32
    static var root: State { 0 }
    static let wordByteCountMax = UInt8.bitWidth - 1

    /// A row has a next state for each byte, so the table has at most 4 MiB.
    private static let rowCountMax = 4_096
    private static let rowLength = 256

    private let nodes: UnsafeMutablePointer<Node>
    private var nodeCount = 1
    /// A row for each of the first `rowCount` states.
    private let table: UnsafeMutablePointer<State>
    private var rowCount: State = 1

    init(_ patterns: [Pattern]) {
        let nodeCountMax = patterns.reduce(1) { $0 + $1.text.count }
        nodes = .allocate(capacity: nodeCountMax)
        nodes.initialize(to: Node())
        table = .allocate(capacity: min(nodeCountMax, Self.rowCountMax) * Self.rowLength)
        table.initialize(repeating: Self.root, count: Self.rowLength)
        let sorted = patterns.filter { $0.text.count > 0 }.sorted { first, second in
            first.text.withUnsafeBytes { bytes in second.text.withUnsafeBytes { bytes.lexicographicallyPrecedes($0) } }
        }
        var unfinished = sorted.indices.map { (pattern: $0, state: Self.root) }
        while !unfinished.isEmpty {
            var keptCount = 0
            for index in unfinished.indices {
                let (pattern, parent) = unfinished[index]
                guard let state = addNextByte(of: sorted[pattern], below: parent) else { continue }
                unfinished[keptCount] = (pattern, state)
                keptCount += 1
            }
            unfinished.removeLast(unfinished.count - keptCount)
        }
        while rowCount < min(nodeCount, Self.rowCountMax) { addRow() }
    }

    deinit {
        wipe(UnsafeMutableRawBufferPointer(start: nodes, count: nodeCount * MemoryLayout<Node>.stride))
        wipe(UnsafeMutableRawBufferPointer(UnsafeMutableBufferPointer(start: table, count: row(rowCount) - table)))
        nodes.deallocate()
        table.deallocate()
    }

    /// The length of the longest pattern.
    var depthMax: Int { Int(nodes[nodeCount - 1].depth) }

    subscript(state: State) -> Node { nodes[Int(state)] }

    func state(after state: State, reading byte: UInt8) -> State {
        var state = state
        while state >= rowCount {
            let node = self[state]
            var child = node.firstChild
            var count = State(node.childCount)
            while count > 1 {
                let half = count / 2
                child += self[child + half].byte <= byte ? half : 0
                count -= half
            }
            if count == 1, self[child].byte == byte { return child }
            state = node.fallback
        }
        return row(state)[Int(byte)]
    }

    private func row(_ state: State) -> UnsafeMutablePointer<State> { table + Int(state) * Self.rowLength }

    /// A state goes where its fallback goes, except to its own children. The fallback is shallower, so it has its row.
    private func addRow() {
        let node = self[rowCount]
        let newRow = row(rowCount)
        newRow.initialize(from: row(node.fallback), count: Self.rowLength)
        for child in node.firstChild..<node.firstChild + State(node.childCount) {
            newRow[Int(self[child].byte)] = child
        }
        rowCount += 1
    }

    /// Requires that all shallower nodes exist, and that patterns arrive in sorted order.
    ///
    /// - Returns: The byte's node, or nil if the pattern ends there.
    private func addNextByte(of pattern: Pattern, below parent: State) -> State? {
        let depth = self[parent].depth + 1
        let byte = pattern.text.withUnsafeBytes { $0[Int(depth) - 1] }
        if self[parent].childCount == 0 || nodes[nodeCount - 1].byte != byte {
            let fallback = parent == Self.root ? Self.root : state(after: self[parent].fallback, reading: byte)
            (nodes + nodeCount).initialize(
                to: Node(
                    depth: depth, matchLength: self[fallback].matchLength, wordLengths: self[fallback].wordLengths,
                    byte: byte, fallback: fallback))
            if self[parent].childCount == 0 { nodes[Int(parent)].firstChild = State(nodeCount) }
            if parent == Self.root { row(Self.root)[Int(byte)] = State(nodeCount) }
            nodes[Int(parent)].childCount += 1
            nodeCount += 1
        }
        guard depth == pattern.text.count else { return State(nodeCount - 1) }
        if pattern.isWholeWord {
            nodes[nodeCount - 1].wordLengths |= 1 << depth
        } else {
            nodes[nodeCount - 1].matchLength = depth
        }
        return nil
    }
}
