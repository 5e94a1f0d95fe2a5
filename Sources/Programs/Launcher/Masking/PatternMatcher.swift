internal import Crypto

/// An Aho-Corasick automaton, which finds all patterns in a stream in linear time.
///
/// A state stands for the longest end of the stream with which a pattern begins.
///
/// `@unchecked Sendable`: the nodes are written only in `init`. They spell the patterns, so they are in memory that can
/// be wiped.
final class PatternMatcher: @unchecked Sendable {
    /// The index of a node. The root is nobody's child, so 0 also means "none" in the links between nodes.
    typealias State = Int32
    static let root: State = 0

    private struct Node {
        var byte: UInt8 = 0
        /// The node's text is the first `depth` bytes of the pattern with this index.
        var pattern: Int32 = 0
        var depth: Int32 = 0
        var firstChild: State = 0
        var nextSibling: State = 0
        /// The node of the longest proper suffix of the text.
        var fallback: State = 0
        /// The length of the longest pattern with which the text ends, or 0.
        var matchLength: Int32 = 0
    }

    private let patterns: [SecretBytes]
    private let nodes: UnsafeMutablePointer<Node>
    private var nodeCount = 1
    /// The root's children by byte, since most of a stream is read in that state.
    private var rootChildren = [State](repeating: 0, count: 256)

    init(_ patterns: [SecretBytes]) {
        self.patterns = patterns
        nodes = .allocate(capacity: patterns.reduce(1) { $0 + $1.count })
        nodes.initialize(to: Node())
        for (index, pattern) in patterns.enumerated() { pattern.withUnsafeBytes { insert($0, index: Int32(index)) } }
        linkFallbacks()
    }

    deinit {
        wipe(UnsafeMutableRawBufferPointer(start: nodes, count: nodeCount * MemoryLayout<Node>.stride))
        nodes.deallocate()
    }

    func state(after state: State, reading byte: UInt8) -> State {
        var state = state
        while true {
            let next = child(of: state, byte)
            if next != 0 || state == Self.root { return next }
            state = nodes[Int(state)].fallback
        }
    }

    /// The length of the longest pattern that ends in this state, or 0.
    func matchLength(at state: State) -> Int { Int(nodes[Int(state)].matchLength) }

    /// Lends the end of the stream that the state stands for.
    func withText<Result>(of state: State, _ body: (Slice<UnsafeRawBufferPointer>) -> Result) -> Result {
        guard state != Self.root else { return body(UnsafeRawBufferPointer(start: nil, count: 0)[...]) }
        let node = nodes[Int(state)]
        return patterns[Int(node.pattern)].withUnsafeBytes { body($0[..<Int(node.depth)]) }
    }

    private func child(of parent: State, _ byte: UInt8) -> State {
        guard parent != Self.root else { return rootChildren[Int(byte)] }
        var child = nodes[Int(parent)].firstChild
        while child != 0, nodes[Int(child)].byte != byte { child = nodes[Int(child)].nextSibling }
        return child
    }

    private func insert(_ pattern: UnsafeRawBufferPointer, index: Int32) {
        var state = Self.root
        for byte in pattern {
            if child(of: state, byte) == 0 {
                let parent = nodes[Int(state)]
                (nodes + nodeCount).initialize(
                    to: Node(byte: byte, pattern: index, depth: parent.depth + 1, nextSibling: parent.firstChild))
                nodes[Int(state)].firstChild = State(nodeCount)
                if state == Self.root { rootChildren[Int(byte)] = State(nodeCount) }
                nodeCount += 1
            }
            state = child(of: state, byte)
        }
        nodes[Int(state)].matchLength = Int32(pattern.count)
    }

    /// Goes breadth first, since a node's fallback is less deep than the node.
    private func linkFallbacks() {
        var queue = rootChildren.filter { $0 != 0 }.map { Int($0) }[...]
        while let parent = queue.popFirst() {
            var child = Int(nodes[parent].firstChild)
            while child != 0 {
                let fallback = state(after: nodes[parent].fallback, reading: nodes[child].byte)
                nodes[child].fallback = fallback
                nodes[child].matchLength = max(nodes[child].matchLength, nodes[Int(fallback)].matchLength)
                queue.append(child)
                child = Int(nodes[child].nextSibling)
            }
        }
    }
}
