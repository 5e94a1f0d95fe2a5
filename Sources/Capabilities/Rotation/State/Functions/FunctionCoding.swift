package import ByteCodec
internal import RotationClient
import Secrets
package import State

private let rowFormat: UInt8 = 1

extension FunctionCommand {
    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.number(UInt8.self) {
        case 1: self = .putCode(try reader.read(), part: try reader.read(), try reader.field())
        case 2: self = .dropUpload(try reader.read())
        case 3:
            self = .putFunction(
                name: try reader.functionNameOrARN(), expectedRevision: try reader.read(), try reader.read())
        case 4:
            self = .invoke(
                function: try reader.functionNameOrARN(), number: try reader.read(), payload: try reader.text(),
                isSynchronous: try reader.flag())
        case 5: self = .claimInvocation(try reader.read(), try reader.read(), until: try reader.read())
        case let tag where tag == 6 || tag == 10:
            let (key, nonce, secret): (InvocationKey, UInt64, SecretName?) = try (
                reader.read(), reader.read(), reader.read()
            )
            var result: InvocationResult = try reader.read()
            if tag == 10 { result.sentReport = try reader.read(StepReport.self) }
            self = .completeInvocation(key, nonce: nonce, secret: secret, result)
        case 7: self = .expireInvocation(try reader.read())
        case 8: self = .removeInvocation(try reader.read())
        case 9: self = .resumeAllRotations
        default: throw .unknownValue
        }
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .putCode(let id, let part, let content):
            bytes.write(UInt8(1))
            bytes.write(id)
            bytes.write(part)
            bytes.write(field: content)
        case .dropUpload(let id):
            bytes.write(UInt8(2))
            bytes.write(id)
        case .putFunction(let name, let expectedRevision, let function):
            bytes.write(UInt8(3))
            bytes.write(name)
            bytes.write(expectedRevision)
            bytes.write(function)
        case .invoke(let function, let number, let payload, let isSynchronous):
            bytes.write(UInt8(4))
            bytes.write(function)
            bytes.write(number)
            bytes.write(payload)
            bytes.write(isSynchronous)
        case .claimInvocation(let key, let claim, let deadline):
            bytes.write(UInt8(5))
            bytes.write(key)
            bytes.write(claim)
            bytes.write(deadline)
        case .completeInvocation(let key, let nonce, let secret, let result):
            bytes.write(UInt8(result.sentReport == nil ? 6 : 10))
            bytes.write(key)
            bytes.write(nonce)
            bytes.write(secret)
            bytes.write(result)
            if let report = result.sentReport { bytes.write(report) }
        case .expireInvocation(let key):
            bytes.write(UInt8(7))
            bytes.write(key)
        case .removeInvocation(let key):
            bytes.write(UInt8(8))
            bytes.write(key)
        case .resumeAllRotations: bytes.write(UInt8(9))
        }
    }
}

extension StoredFunction: StateRow {
    package static let table = TableDescription.functions
    /// Begins the key of a copy of another region's function. No account's key starts with it, so the Lambda API can
    /// neither see, invoke nor change a copy.
    static let copyMarker = UInt8.max

    static func all(of account: AccountID) -> RowKey<Self> { makeKey { $0.write(account) } }
    static func key(_ key: FunctionKey) -> RowKey<Self> { makeKey { $0 += key.account.encoded + key.name.utf8 } }

    static func copies(from region: String, of account: AccountID? = nil) -> RowKey<Self> {
        makeKey {
            $0.write(copyMarker)
            $0.write(region)
            if let account { $0.write(account) }
        }
    }

    static func key(copyOf source: RegionalFunctionKey) -> RowKey<Self> {
        RowKey(stored: copies(from: source.region).bytes + source.key.encoded)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(rowFormat)
        self.init(revision: try reader.read(), code: try reader.read(), content: try reader.field())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(rowFormat)
        bytes.write(revision)
        bytes.write(code)
        bytes.write(field: content)
    }
}

extension CodeID: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(deadline: try reader.read(), nonce: try reader.read(), partCount: try reader.read())
    }

    package func write(to bytes: inout some ByteWriter) {
        bytes.write(deadline)
        bytes.write(nonce)
        bytes.write(partCount)
    }
}

extension Invocation: StateRow {
    package static let table = TableDescription.invocations

    /// - Parameter isClaimed: Nil selects both waiting and claimed invocations.
    static func all(of account: AccountID, isClaimed: Bool? = nil) -> RowKey<Self> {
        makeKey {
            $0.write(account)
            if let isClaimed { $0.write(isClaimed) }
        }
    }

    /// Groups waiting invocations by function, so that a runner skips a function it does not serve with one seek.
    static func key(waiting key: InvocationKey) -> RowKey<Self> {
        var bytes = all(of: key.account, isClaimed: false).bytes
        bytes.write(key.function)
        bytes.write(key.number)
        return RowKey(stored: bytes)
    }

    static func key(claimed number: UInt64, of account: AccountID) -> RowKey<Self> {
        RowKey(stored: all(of: account, isClaimed: true).bytes + number.encoded)
    }

    var rowKey: RowKey<Self> { claim == nil ? Self.key(waiting: key) : Self.key(claimed: key.number, of: key.account) }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(rowFormat)
        key = try reader.read()
        switch try reader.number(UInt8.self) {
        case 1:
            purpose = .rotationStep(
                try reader.enumCase(), of: try reader.read(), try reader.read(), isTest: try reader.flag())
        case 2: purpose = .directCall(payload: try reader.text(), isSynchronous: try reader.flag())
        case 3: purpose = .pendingResult(try reader.read())
        default: throw .unknownValue
        }
        deadline = try reader.read()
        claim = try reader.read()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(rowFormat)
        bytes.write(key)
        switch purpose {
        case .rotationStep(let step, let secret, let token, let isTest):
            bytes.write(UInt8(1))
            bytes.write(step.rawValue)
            bytes.write(secret)
            bytes.write(token)
            bytes.write(isTest)
        case .directCall(let payload, let isSynchronous):
            bytes.write(UInt8(2))
            bytes.write(payload)
            bytes.write(isSynchronous)
        case .pendingResult(let result):
            bytes.write(UInt8(3))
            bytes.write(result)
        }
        bytes.write(deadline)
        bytes.write(claim)
    }
}

extension InvocationKey: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(account: try reader.read(), function: try reader.functionNameOrARN(), number: try reader.read())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(account)
        bytes.write(function)
        bytes.write(number)
    }
}

extension InvocationClaim: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(nonce: try reader.read(), receiptID: try reader.text(), runnerName: try reader.text())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(nonce)
        bytes.write(receiptID)
        bytes.write(runnerName)
    }
}

/// Omits ``sentReport``, which only the command has.
extension InvocationResult: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(isError: try reader.flag(), text: try reader.text(), log: try reader.text())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(isError)
        bytes.write(text)
        bytes.write(log)
    }
}

extension ByteReader {
    mutating func functionNameOrARN() throws(DecodingFailure) -> String {
        try text(max: StateLimits.functionARNBytesMax)
    }
}
