package import ByteCodec
import Secrets
import State

private let rowFormat: UInt8 = 1

/// Binary encoding of functions and invocations. Members are written in declaration order, and an enum case's values
/// follow its tag number.
extension ByteWriter {
    mutating func write(_ command: FunctionCommand) {
        switch command {
        case .putCode(let id, let part, let bytes):
            write(UInt8(1))
            write(id)
            write(part)
            write(field: bytes)
        case .dropUpload(let id):
            write(UInt8(2))
            write(id)
        case .putFunction(let name, let expectedRevision, let function):
            write(UInt8(3))
            write(name)
            write(optional: expectedRevision) { $0.write($1) }
            write(optional: function) { $0.write($1) }
        case .invoke(let function, let number, let payload, let isSynchronous):
            write(UInt8(4))
            write(function)
            write(number)
            write(payload)
            write(isSynchronous)
        case .claimInvocation(let key, let claim, let deadline):
            write(UInt8(5))
            write(key)
            write(claim)
            write(deadline)
        case .completeInvocation(let key, let nonce, let secret, let result):
            write(UInt8(6))
            write(key)
            write(nonce)
            write(optional: secret) { $0.write($1) }
            write(result)
        case .expireInvocation(let key):
            write(UInt8(7))
            write(key)
        case .removeInvocation(let key):
            write(UInt8(8))
            write(key)
        case .resumeAllRotations: write(UInt8(9))
        }
    }

    package mutating func write(_ function: StoredFunction) {
        write(rowFormat)
        write(function.revision)
        write(optional: function.code) { $0.write($1) }
        write(field: function.content)
    }

    package mutating func write(_ id: CodeID) {
        write(id.deadline)
        write(id.nonce)
        write(id.partCount)
    }

    mutating func write(_ invocation: Invocation) {
        write(rowFormat)
        write(invocation.key)
        switch invocation.purpose {
        case .rotationStep(let step, let secret, let token, let isTest):
            write(UInt8(1))
            write(step.rawValue)
            write(secret)
            write(token)
            write(isTest)
        case .directCall(let payload, let isSynchronous):
            write(UInt8(2))
            write(payload)
            write(isSynchronous)
        case .pendingResult(let result):
            write(UInt8(3))
            write(result)
        }
        write(optional: invocation.deadline) { $0.write($1) }
        write(optional: invocation.claim) { $0.write($1) }
    }

    mutating func write(_ key: InvocationKey) {
        write(key.account)
        write(key.function)
        write(key.number)
    }

    private mutating func write(_ claim: InvocationClaim) {
        write(claim.nonce)
        write(claim.receiptID)
        write(claim.runnerName)
    }

    private mutating func write(_ result: InvocationResult) {
        write(result.isError)
        write(result.text)
        write(result.log)
    }
}

extension ByteReader {
    mutating func functionCommand() throws(DecodingFailure) -> FunctionCommand {
        switch try number(UInt8.self) {
        case 1: .putCode(try codeID(), part: try number(), try field())
        case 2: .dropUpload(try codeID())
        case 3:
            .putFunction(
                name: try functionNameOrARN(), expectedRevision: try flag() ? try versionID() : nil,
                try flag() ? try function() : nil)
        case 4:
            .invoke(
                function: try functionNameOrARN(), number: try number(), payload: try text(), isSynchronous: try flag())
        case 5: .claimInvocation(try invocationKey(), try claim(), until: try timestamp())
        case 6:
            .completeInvocation(
                try invocationKey(), nonce: try number(), secret: try flag() ? try name() : nil, try result())
        case 7: .expireInvocation(try invocationKey())
        case 8: .removeInvocation(try invocationKey())
        case 9: .resumeAllRotations
        default: throw .unknownValue
        }
    }

    /// Reads a function name or ARN.
    mutating func functionNameOrARN() throws(DecodingFailure) -> String {
        try text(max: StateLimits.functionARNBytesMax)
    }

    package mutating func function() throws(DecodingFailure) -> StoredFunction {
        try expect(rowFormat)
        return StoredFunction(revision: try versionID(), code: try flag() ? try codeID() : nil, content: try field())
    }

    package mutating func codeID() throws(DecodingFailure) -> CodeID {
        CodeID(deadline: try timestamp(), nonce: try number(), partCount: try number())
    }

    mutating func invocation() throws(DecodingFailure) -> Invocation {
        try expect(rowFormat)
        return Invocation(
            key: try invocationKey(), purpose: try purpose(), deadline: try flag() ? try timestamp() : nil,
            claim: try flag() ? try claim() : nil)
    }

    mutating func invocationKey() throws(DecodingFailure) -> InvocationKey {
        InvocationKey(account: try account(), function: try functionNameOrARN(), number: try number())
    }

    private mutating func purpose() throws(DecodingFailure) -> Invocation.Purpose {
        switch try number(UInt8.self) {
        case 1: .rotationStep(try enumCase(), of: try reference(), try versionID(), isTest: try flag())
        case 2: .directCall(payload: try text(), isSynchronous: try flag())
        case 3: .pendingResult(try result())
        default: throw .unknownValue
        }
    }

    private mutating func claim() throws(DecodingFailure) -> InvocationClaim {
        InvocationClaim(nonce: try number(), receiptID: try text(), runnerName: try text())
    }

    private mutating func result() throws(DecodingFailure) -> InvocationResult {
        InvocationResult(isError: try flag(), text: try text(), log: try text())
    }
}
