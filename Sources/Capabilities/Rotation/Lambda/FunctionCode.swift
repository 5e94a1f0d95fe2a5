internal import API
internal import Crypto
internal import State

/// A function's zip file, to be validated and stored in the replicated state. Nodes never unpack it; only runners do.
struct FunctionCode: InputStructure {
    /// AWS's size limit for a zip file.
    static let byteCountMax = 50 << 20
    /// Limits the code per account, since every node and every snapshot holds all code.
    static let accountByteCountMax = 1 << 30
    static let functionsMax = 1_000
    /// The number of parts proposed together. Other writes can run between two batches.
    private static let partsPerBatch = 8

    /// Points a function at the uploaded code.
    typealias AttachCode = @Sendable (inout LambdaFunction) -> Void

    let zip: SecretBytes?
    private let hasSourceKMSKey: Bool

    init(reading members: inout Members) {
        zip = members.optional("ZipFile", SecretBlobShape(length: 0...Int.max))
        hasSourceKMSKey = members.optional("SourceKMSKeyArn", StringShape())?.isEmpty == false
    }

    /// A decoded zip file that passed the basic format check; empty for a function without code.
    struct ValidatedZip: Sendable {
        fileprivate let zip: ZipFile
        /// SHA-256, in base64.
        fileprivate let hash: String

        fileprivate init(_ zip: ZipFile) {
            self.zip = zip
            hash = PageTokens.base64(zip.withUnsafeBytes { SHA256.hash($0.bytes) }.bytes)
        }
    }

    /// Decodes, checks and hashes the zip file, off the event loop.
    func validated(_ call: Call) throws(APIError) -> Reply<ValidatedZip> {
        guard !hasSourceKMSKey else {
            throw .invalidValue(
                "This server encrypts code under the cluster's keys, not a KMS key. Leave SourceKMSKeyArn out.")
        }
        guard let zip else { return .now(ValidatedZip(.parsed(SecretBytes(count: 0) { _ in }))) }
        let uploadedZip = zip.count == 0 ? call.uploadedMember as? UploadedZip : nil
        return try call.offload {
            let file = try uploadedZip?.decode() ?? .parsed(zip)
            try Self.validate(file)
            return ValidatedZip(file)
        }
    }

    private static func validate(_ zip: ZipFile) throws(APIError) {
        guard zip.count < Self.byteCountMax else {
            throw APIError(.tooLarge, "Zipped size must be smaller than \(Self.byteCountMax) bytes")
        }
        guard let count = zip.withUnsafeBytes(Self.entryCount) else {
            throw .invalidValue("Could not unzip uploaded file. Please check your file, then try to upload again.")
        }
        guard count > 0 else { throw .invalidValue("Uploaded file must be a non-empty zip") }
    }

    /// Reads the entry count from the end-of-central-directory record: 22 bytes, followed by a comment of up to 65,535
    /// bytes (PKWARE's APPNOTE, 4.3.16).
    private static func entryCount(_ zip: UnsafeRawBufferPointer) -> Int? {
        let start = zip.indices.dropLast(21).suffix(65_536).last { zip[$0...].starts(with: [0x50, 0x4B, 5, 6]) }
        return start.map { Int(zip[$0 + 10]) | Int(zip[$0 + 11]) << 8 }
    }

    /// Stores the code of the function that the call targets, if the account has room for both the function and the
    /// code.
    ///
    /// - Parameter saveFunction: Receives a closure that attaches the code to a function, and must store that function.
    ///   If it fails, the uploaded code is dropped.
    static func upload(
        _ code: ValidatedZip, _ call: Call,
        then saveFunction: @escaping @Sendable (@escaping AttachCode) throws(APIError) -> Reply<LambdaFunction>
    ) throws(APIError) -> Reply<LambdaFunction> {
        let key = call.functionARN.key
        let zip = code.zip
        let hash = code.hash
        let partByteCount = StateLimits.functionPayloadBytesMax
        return try call.readOffloaded {
            try $0.functions.hasRoom(
                for: key, codeByteCount: zip.count, functionsMax: Self.functionsMax,
                codeByteCountMax: Self.accountByteCountMax)
        }.flatMap { hasRoom throws(APIError) in
            guard hasRoom else {
                throw APIError(
                    .lambda(.codeStorageExceeded), "An account may have 1000 functions with 1 GiB of code. Delete some."
                )
            }
            let id = CodeID(partCount: UInt16((zip.count + partByteCount - 1) / partByteCount), at: call.now)
            let attachCode: AttachCode = { function in
                function.code = id.partCount > 0 ? id : nil
                function.content.codeByteCount = Int64(zip.count)
                function.content.codeHash = hash
                function.content.changedAt = call.epochMilliseconds
            }
            return try Reply<LambdaFunction>.result { () throws(APIError) in
                try Self.proposeParts(zip, as: id, from: 0, call).flatMap { _ throws(APIError) in
                    try saveFunction(attachCode)
                }
            }.map { result throws(APIError) in
                if case .failure = result { call.proposeCleanup(.dropUpload(id)) }
                return try result.get()
            }
        }
    }

    private static func proposeParts(_ zip: ZipFile, as id: CodeID, from firstPart: UInt16, _ call: Call)
        throws(APIError) -> Reply<
            Void
        >
    {
        let parts = (firstPart..<id.partCount).prefix(partsPerBatch)
        guard !parts.isEmpty else { return .now(()) }
        let commands = parts.map { part in
            let bytes = zip.withUnsafeBytes { zip in
                let slice = zip.dropFirst(Int(part) * StateLimits.functionPayloadBytesMax).prefix(
                    StateLimits.functionPayloadBytesMax)
                return [UInt8](UnsafeRawBufferPointer(rebasing: slice))
            }
            return FunctionCommand.putCode(id, part: part, bytes)
        }
        return try call.propose(commands).flatMap { _ throws(APIError) in
            try proposeParts(zip, as: id, from: parts.upperBound, call)
        }
    }
}

extension APIError {
    static let noCode = invalidValue("Give the function's code as ZipFile. This server reads neither S3 nor images.")
}
