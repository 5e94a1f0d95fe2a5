package import ByteCodec
import Requests

/// The encoding of mutations in the replicated log: `format | id | account | time | key term | basis | level | permit |
/// command tag | members`. A mutation with an origin is prefixed with `6 | origin`. During a jump of the
/// clocks, `7 | steady time` comes before all that.
///
/// Format 5 has all fields. Format 4 omits the permit's resource fingerprint, and format 3 the whole permit, which is
/// then nil. In release 0.1, format 2 also omits the level, and format 1 the basis, which is then 0. Every value has
/// exactly one encoding. A format that was ever written must stay readable, so changing any member needs a new tag or
/// format number.
extension Mutation {
    private static let formatWithoutBasis: UInt8 = 1
    private static let formatWithBasis: UInt8 = 2
    private static let formatWithLevel: UInt8 = 3
    private static let formatWithAccounts: UInt8 = 4
    private static let formatWithPermit: UInt8 = 5
    private static let originPrefix: UInt8 = 6
    private static let steadyTimePrefix: UInt8 = 7

    /// Returns the plaintext that the log encrypts.
    package func encode() -> [UInt8] {
        var writer = [UInt8](capacity: origin == nil ? 768 : 2_560)
        if let steadyTime, level >= .v0_12 {
            writer.write(Self.steadyTimePrefix)
            writer.write(steadyTime)
        }
        if let origin, level >= .v0_5 {
            writer.write(Self.originPrefix)
            origin.write(to: &writer)
        }
        writer.write(format)
        writer.write(id.high)
        writer.write(id.low)
        writer.write(account)
        writer.write(at)
        writer.write(keyTerm)
        if basis > 0 || level > .v0_1 { writer.write(basis) }
        if level > .v0_1 { writer.write(level.rawValue) }
        if let permit, level >= .v0_4 {
            writer.write(list: permit.accountRevisions) { $0.write($1) }
            if level >= .v0_5 { writer.write(optional: permit.resourceFingerprint) { $0.write($1) } }
        }
        command.value.write(to: &writer)
        return writer
    }

    private var format: UInt8 {
        // Releases before 0.4 cannot read a permit, and their accounts have no callers other than root.
        if permit != nil, level >= .v0_4 { return level >= .v0_5 ? Self.formatWithPermit : Self.formatWithAccounts }
        if level > .v0_1 { return Self.formatWithLevel }
        return basis == 0 ? Self.formatWithoutBasis : Self.formatWithBasis
    }

    /// - Throws: ``DecodingFailure`` for bytes that ``encode()`` cannot have produced. Never traps.
    package init(decoding bytes: RawSpan, schema: Schema) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            var format = try reader.number(UInt8.self)
            let steadyTime = format == Self.steadyTimePrefix ? try reader.timestamp() : nil
            if steadyTime != nil { format = try reader.number() }
            let origin = format == Self.originPrefix ? try MutationOrigin.read(from: &reader) : nil
            if origin != nil { format = try reader.number() }
            guard (Self.formatWithoutBasis...Self.formatWithPermit).contains(format) else { throw .unknownValue }
            var mutation = Mutation(
                id: ProposalID(high: try reader.number(), low: try reader.number()), account: try reader.account(),
                at: try reader.timestamp(), keyTerm: try reader.number(), level: .v0_1, command: .migrate)
            switch format {
            case Self.formatWithBasis: mutation.basis = try reader.basis()
            case Self.formatWithLevel, Self.formatWithAccounts, Self.formatWithPermit:
                mutation.basis = try reader.number()
                mutation.level = try reader.level()
                if format != Self.formatWithLevel { mutation.permit = try reader.permit(at: mutation.level) }
                guard format == mutation.format else { throw .unknownValue }
            default: break
            }
            guard origin == nil || mutation.level >= .v0_5 else { throw .unknownValue }
            guard steadyTime == nil || mutation.level >= .v0_12 else { throw .unknownValue }
            mutation.origin = origin
            mutation.steadyTime = steadyTime
            mutation.command = Command(
                try schema.commandDecoders.read(Int(try reader.number(UInt8.self)), from: &reader))
            return mutation
        }
    }
}

extension ByteWriter {
    package mutating func write(_ basis: AuthorizationRevision) {
        write(basis.account)
        write(basis.revision)
    }
}

extension ByteReader {
    fileprivate mutating func basis() throws(DecodingFailure) -> UInt64 {
        let basis = try number(UInt64.self)
        guard basis > 0 else { throw .unknownValue }
        return basis
    }

    /// Reads a level that this program supports. It must be above that of release 0.1, whose formats have no level.
    fileprivate mutating func level() throws(DecodingFailure) -> FeatureLevel {
        let level = FeatureLevel(rawValue: try number())
        guard level > .v0_1, level <= .newest else { throw .unknownValue }
        return level
    }

    fileprivate mutating func permit(at level: FeatureLevel) throws(DecodingFailure) -> Permit {
        let accounts = try list(max: StateLimits.permitAccountsMax) { reader throws(DecodingFailure) in
            try reader.accessBasis()
        }
        guard level >= .v0_5 else { return Permit(accountRevisions: accounts) }
        return Permit(
            accountRevisions: accounts,
            resourceFingerprint: try optional { reader throws(DecodingFailure) in try reader.digest() })
    }

    package mutating func accessBasis() throws(DecodingFailure) -> AuthorizationRevision {
        AuthorizationRevision(account: try account(), revision: try number())
    }
}
