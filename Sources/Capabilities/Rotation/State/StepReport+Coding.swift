package import ByteCodec
package import RotationClient
internal import State

/// Stored only from level `.v0_14`.
extension StepReport: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(failedStage: try reader.cases(of: Stage.self).first)
        workingLogins = Set(try reader.cases(of: Login.self))
        refusal = try reader.cases(of: Refusal.self).first
        differingParts = try reader.cases(of: BoundLogin.Part.self)
        login = try reader.read()
        notes.others = try reader.list(max: StateLimits.rotationDetailCharactersMax) { reader throws(DecodingFailure) in
            try reader.text()
        }
        switch try reader.number(UInt8.self) {
        case 0: break
        case 1: notes.sessions = .noneLeft
        case 2: notes.sessions = .mayRemain(try reader.text())
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        func write(_ texts: [String?]) { bytes.write(list: texts.compactMap(\.self)) { $0.write($1) } }
        write([failedStage?.rawValue])
        write(workingLogins.map(\.rawValue).sorted())
        write([refusal?.rawValue])
        write(differingParts.map(\.rawValue))
        bytes.write(login)
        write(notes.others)
        switch notes.sessions {
        case nil: bytes.write(UInt8(0))
        case .noneLeft: bytes.write(UInt8(1))
        case .mayRemain(let reason):
            bytes.write(UInt8(2))
            bytes.write(reason)
        }
    }
}

extension RotationEvent: ByteCodable {
    /// Precedes the kind of an event that ends with a report.
    private static let reportMarker: UInt8 = 0x80

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let at: Timestamp = try reader.read()
        let first = try reader.number(UInt8.self)
        let hasReport = first == Self.reportMarker
        guard let kind = Kind(rawValue: hasReport ? try reader.number(UInt8.self) : first) else { throw .unknownValue }
        self.init(at: at, kind: kind, token: try reader.read(), step: try reader.enumCase(), detail: try reader.text())
        if hasReport { storedReport = try reader.read(StepReport.self) }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(at)
        if storedReport != nil { bytes.write(Self.reportMarker) }
        bytes.write(kind.rawValue)
        bytes.write(token)
        bytes.write(step.rawValue)
        bytes.write(detail)
        if let storedReport { bytes.write(storedReport) }
    }
}

extension ByteReader {
    fileprivate mutating func cases<Case: RawRepresentable<String> & CaseIterable>(of _: Case.Type)
        throws(DecodingFailure)
        -> [Case]
    {
        try list(max: Case.allCases.count) { reader throws(DecodingFailure) in
            guard let value = Case(rawValue: try reader.text()) else { throw .unknownValue }
            return value
        }
    }
}
