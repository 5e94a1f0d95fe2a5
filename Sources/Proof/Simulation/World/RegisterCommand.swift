import Requests

/// A command of the simulated state machine, and its log encoding: a client's request with the proposal ID that its
/// node assigned.
struct RegisterCommand: Hashable, Sendable {
    /// The cluster feature level that compare-and-set requires; level 0 nodes do not know the command.
    static let compareAndSetLevel: UInt16 = 1

    let id: ProposalID
    /// The proposing node's applied index.
    let basis: UInt64
    let key: UInt64
    let action: Action

    enum Action: Hashable, Sendable {
        /// Executed once per token, however many proposals carry it, as AWS guarantees for a `ClientRequestToken`.
        case put(UInt64, token: UInt64)
        case compareAndSet(expected: UInt64, new: UInt64)
    }

    var featureLevel: UInt16 {
        switch action {
        case .put: 0
        case .compareAndSet: Self.compareAndSetLevel
        }
    }

    private static let byteCount = 49

    /// - Parameter padding: The number of filler bytes to append, to vary entry sizes.
    func encoded(padding: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.byteCount + padding)
        let (kind, firstOperand, secondOperand): (UInt8, UInt64, UInt64) =
            switch action {
            case .put(let value, let token): (1, value, token)
            case .compareAndSet(let expected, let new): (2, expected, new)
            }
        bytes.append(kind)
        for word in [id.high, id.low, basis, key, firstOperand, secondOperand] { bytes.append(word: word) }
        bytes.append(contentsOf: repeatElement(0, count: padding))
        return bytes
    }

    init(id: ProposalID, basis: UInt64, key: UInt64, action: Action) {
        self.id = id
        self.basis = basis
        self.key = key
        self.action = action
    }

    /// - Returns: Nil if a node at this feature level does not know the command.
    init?(_ bytes: [UInt8], level: UInt16) {
        guard bytes.count >= Self.byteCount else { return nil }
        let firstOperand = bytes.word(at: 33)
        let secondOperand = bytes.word(at: 41)
        switch bytes[0] {
        case 1: action = .put(firstOperand, token: secondOperand)
        case 2 where level >= Self.compareAndSetLevel:
            action = .compareAndSet(expected: firstOperand, new: secondOperand)
        default: return nil
        }
        id = ProposalID(high: bytes.word(at: 1), low: bytes.word(at: 9))
        basis = bytes.word(at: 17)
        key = bytes.word(at: 25)
    }
}

/// Reads and writes little-endian 64-bit words.
extension [UInt8] {
    mutating func append(word: UInt64) {
        for shift in stride(from: UInt64(0), to: 64, by: 8) { append(UInt8(truncatingIfNeeded: word >> shift)) }
    }

    /// - Precondition: Eight bytes are available at `offset`.
    func word(at offset: Int) -> UInt64 {
        var word: UInt64 = 0
        for position in 0..<8 { word |= UInt64(self[offset + position]) << UInt64(8 * position) }
        return word
    }
}
