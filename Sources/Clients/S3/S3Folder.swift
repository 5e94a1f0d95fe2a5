internal import AWSClient
package import Crypto
internal import HTTPClient
internal import NIOHTTP1

/// The objects under one prefix of a bucket, addressed by names relative to that prefix. No call holds more than one
/// part in memory. Thread-safe.
///
/// Every call throws ``ClientFailure`` or `CancellationError`.
package struct S3Folder: Sendable {
    /// Size of one part of an upload or download.
    static let partByteCount = 8 << 20
    private static let partCountMax = 10_000

    package let address: S3Address
    private let client: S3Client

    package init(_ address: S3Address, _ settings: S3Settings) {
        self.address = address
        client = S3Client(bucket: address.bucket, settings)
    }

    // MARK: Reading

    /// Checks with a single request that the store responds and accepts the credentials.
    package func checkConnection() async throws {
        _ = try await listPage(of: "", [("max-keys", "1")], attemptsMax: 1)
    }

    /// Checks with a single request whether the object exists. Throws if it cannot be read, as when it is archived.
    package func contains(_ name: String) async throws -> Bool {
        do {
            _ = try await client.send(
                .init(method: .GET, key: address.key(of: name), headers: [("range", "bytes=0-0")], attemptsMax: 1))
            return true
        } catch let failure as ClientFailure where ["NoSuchKey", "InvalidRange"].contains(failure.code) {
            // An empty object has no first byte.
            return failure.code != "NoSuchKey"
        }
    }

    /// Lists the objects whose names start with `namePrefix` and have no further slash. Incomplete uploads are not
    /// listed.
    ///
    /// - Parameter start: Only names that sort after this one are listed.
    package func list(_ namePrefix: String, after start: String? = nil) async throws -> [(name: String, byteCount: Int)]
    {
        var objects: [(name: String, byteCount: Int)] = []
        var continuationToken: String? = nil
        while true {
            let position =
                continuationToken.map { ("continuation-token", $0) }
                ?? start.map { ("start-after", address.key(of: $0)) }
            let page = try await listPage(of: namePrefix, position.map { [$0] } ?? [])
            let keys = page.texts("Key")
            let sizes = page.texts("Size").compactMap { Int($0) }
            guard keys.count == sizes.count else { throw client.notS3Failure }
            objects += zip(keys, sizes).compactMap { key, size in name(of: key).map { ($0, size) } }
            guard page.text("IsTruncated") == "true" else { return objects }
            guard let next = page.text("NextContinuationToken"), next != continuationToken else {
                throw client.notS3Failure
            }
            continuationToken = next
        }
    }

    private func listPage(of namePrefix: String, _ extraQuery: [(name: String, value: String)], attemptsMax: Int = 3)
        async throws -> XMLAnswer
    {
        let query = [("list-type", "2"), ("prefix", address.key(of: namePrefix)), ("delimiter", "/")] + extraQuery
        let page = XMLAnswer(
            body: try await client.send(.init(method: .GET, query: query, attemptsMax: attemptsMax)).body)
        guard page.text("IsTruncated") != nil else { throw client.notS3Failure }
        return page
    }

    private func name(of key: String) -> String? {
        let prefix = address.key(of: "").utf8
        return key.utf8.starts(with: prefix) ? String(decoding: key.utf8.dropFirst(prefix.count), as: UTF8.self) : nil
    }

    /// Lists the folders directly under `parent`, which is empty or ends with a slash. Each result starts with `parent`
    /// and ends with a slash.
    package func listFolders(in parent: String) async throws -> [String] {
        var folders: [String] = []
        var continuationToken: String? = nil
        while true {
            let page = try await listPage(of: parent, continuationToken.map { [("continuation-token", $0)] } ?? [])
            // The response also repeats the requested prefix in an element of this name.
            folders += page.texts("Prefix").compactMap(name(of:)).filter {
                $0.utf8.count > parent.utf8.count && $0.utf8.starts(with: parent.utf8)
            }
            guard page.text("IsTruncated") == "true" else { return folders }
            guard let next = page.text("NextContinuationToken"), next != continuationToken else {
                throw client.notS3Failure
            }
            continuationToken = next
        }
    }

    /// Passes the object to `consume` part by part, in order, along with the object's total size.
    package func download(_ name: String, consume: (_ part: SecretBytes, _ byteCount: Int) async throws -> Void)
        async throws
    {
        var offset = 0
        while true {
            let range = "bytes=\(offset)-\(offset + Self.partByteCount - 1)"
            let answer = try await client.send(
                .init(method: .GET, key: address.key(of: name), headers: [("range", range)]))
            // A store may ignore the range and send a small object whole.
            let isWhole = answer.status == 200 && offset == 0
            guard let byteCount = isWhole ? answer.body.count : Self.byteCount(of: answer, from: offset) else {
                throw client.notS3Failure
            }
            try await consume(answer.body, byteCount)
            offset += answer.body.count
            if offset >= byteCount { return }
        }
    }

    /// Parses the total size from `Content-Range: bytes FIRST-LAST/SIZE`. Returns nil unless the body matches that
    /// range and starts at `offset`.
    static func byteCount(of answer: ClientResponse, from offset: Int) -> Int? {
        let expectedPrefix = "bytes \(offset)-\(offset + answer.body.count - 1)/"
        guard answer.body.count > 0, let range = answer.contentRange, range.hasPrefix(expectedPrefix) else {
            return nil
        }
        return Int(range.dropFirst(expectedPrefix.count))
    }

    // MARK: Writing

    /// Stores a small object with one request. The store checks its hash.
    package func put(_ name: String, _ content: [UInt8], type: String) async throws {
        let answer = try await client.send(
            .init(
                method: .PUT, key: address.key(of: name), headers: [("content-type", type)], body: content,
                createsObject: true, completesObject: true))
        guard answer.entityTag != nil else { throw client.notS3Failure }
    }

    /// Checks that the store accepts a write to `name`, by uploading one byte and aborting the upload. That leaves no
    /// object, version or delete marker, and so works under Object Lock too.
    ///
    /// - Parameter openUploadID: An upload that the last check could not abort. It is used again, so that none pile up.
    package func checkWritable(_ name: String, openUploadID: inout String?) async throws {
        let key = address.key(of: name)
        if openUploadID == nil {
            let response = try await client.send(
                .init(method: .POST, key: key, query: [("uploads", "")], createsObject: true, attemptsMax: 1))
            openUploadID = XMLAnswer(body: response.body).text("UploadId")
        }
        guard let uploadID = openUploadID else { throw client.notS3Failure }
        do {
            let query = [("partNumber", "1"), ("uploadId", uploadID)]
            _ = try await client.send(.init(method: .PUT, key: key, query: query, body: [0], attemptsMax: 1))
        } catch let failure as ClientFailure where failure.code == "NoSuchUpload" {
            // Another check, or a rule of the bucket, has aborted the upload. The store had accepted its start.
            openUploadID = nil
            return
        }
        // Errors ignored: a node can take over the backup without the right to abort or to list uploads.
        guard (try? await abortUpload(uploadID, of: key, attemptsMax: 1)) != nil else { return }
        openUploadID = nil
        // A crash or a lost response may have left others.
        try? await abortUploads(name) { $0 == name }
    }

    /// Performs a multipart upload; the store checks each part's hash. The object appears only once the upload is
    /// complete. On failure the upload is aborted if the store is still reachable; see ``abortUploads(_:where:)``.
    ///
    /// - Parameter read: Returns the given byte range of the content.
    package func upload(_ name: String, byteCount: Int, read: (Range<Int>) async throws -> [UInt8]) async throws {
        let key = address.key(of: name)
        let createResponse = try await client.send(
            .init(method: .POST, key: key, query: [("uploads", "")], createsObject: true))
        guard let uploadID = XMLAnswer(body: createResponse.body).text("UploadId") else { throw client.notS3Failure }
        do {
            let partSize = max(Self.partByteCount, byteCount / Self.partCountMax + 1)
            var partsXML = ""
            for (partNumber, offset) in zip(1..., stride(from: 0, to: byteCount, by: partSize)) {
                let query = [("partNumber", "\(partNumber)"), ("uploadId", uploadID)]
                let part = try await read(offset..<min(offset + partSize, byteCount))
                guard
                    let entityTag = try await client.send(.init(method: .PUT, key: key, query: query, body: part))
                        .entityTag
                else { throw client.notS3Failure }
                partsXML += "<Part><PartNumber>\(partNumber)</PartNumber><ETag>\(entityTag)</ETag></Part>"
            }
            try await completeUpload(uploadID, of: name, partsXML: partsXML)
        } catch {
            try? await abortUpload(uploadID, of: key, attemptsMax: 1)
            throw error
        }
    }

    private func completeUpload(_ uploadID: String, of name: String, partsXML: String) async throws {
        let bodyXML =
            #"<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">"# + partsXML
            + "</CompleteMultipartUpload>"
        let request = S3Client.Request(
            method: .POST, key: address.key(of: name), query: [("uploadId", uploadID)],
            headers: [("content-type", "application/xml")],
            body: Array(bodyXML.utf8), completesObject: true)
        do { _ = try await client.send(request) } catch let failure as ClientFailure
            where ["NoSuchUpload", "PreconditionFailed"].contains(failure.code)
        {
            // An earlier attempt may have completed the upload, with its response lost.
            guard try await contains(name) else { throw failure }
        }
    }

    /// Aborts abandoned multipart uploads whose names start with `namePrefix`. One call examines up to 1,000 uploads.
    package func abortUploads(_ namePrefix: String, where isAbandoned: (_ name: String) -> Bool) async throws {
        let answer = try await client.send(
            .init(method: .GET, query: [("uploads", ""), ("prefix", address.key(of: namePrefix))]))
        let page = XMLAnswer(body: answer.body)
        let keys = page.texts("Key")
        let ids = page.texts("UploadId")
        guard keys.count == ids.count else { throw client.notS3Failure }
        for (key, id) in zip(keys, ids) where name(of: key).map(isAbandoned) == true {
            try await abortUpload(id, of: key, attemptsMax: 3)
        }
    }

    private func abortUpload(_ uploadID: String, of key: String, attemptsMax: Int) async throws {
        do {
            _ = try await client.send(
                .init(method: .DELETE, key: key, query: [("uploadId", uploadID)], attemptsMax: attemptsMax))
        } catch {
            guard (error as? ClientFailure)?.code == "NoSuchUpload" else { throw error }
        }
    }

    /// Deletes an object. Succeeds if the object does not exist.
    package func delete(_ name: String) async throws {
        do { _ = try await client.send(.init(method: .DELETE, key: address.key(of: name))) } catch {
            // Unlike S3, Google Cloud Storage reports a missing object.
            guard (error as? ClientFailure)?.code == "NoSuchKey" else { throw error }
        }
    }
}
