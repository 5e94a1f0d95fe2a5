@testable import Audit

/// The fuzz target for objects of the audit archive.
extension FuzzTarget {
    private static let archivedEvent = #"""
        {"userIdentity":{"type":"AssumedRole","arn":"arn:aws:sts::111122223333:assumed-role/a/b"},\#
        "eventSource":"secretsmanager.amazonaws.com","eventName":"GetSecretValue","awsRegion":"r",\#
        "requestParameters":{"secretId":"a"},"additionalEventData":{"a":"b","denied":[]},\#
        "requestID":"00000000-0000-0000-0000-000000000001","eventID":"0123abcd-0000-0000-0000-000000000002",\#
        "resources":[{"accountId":"111122223333","ARN":"arn:aws:secretsmanager:r:111122223333:secret:a-AbCdEf"}],\#
        "conclave":{"node":1,"record":1,"outcome":"ok","timeMillis":5}}
        """#

    /// Uses the input as an object's name, as its bytes, and as its uncompressed content.
    static let auditArchive = FuzzTarget("audit-archive", texts: [archivedEvent + "\n"]) { input in
        let folder = ArchiveFolder(path: "r/1970/01/01/", region: "r", day: 0)
        let name = "node-1-0000000000000001-0000000000000001-0123abcd.jsonl.gz"
        _ = ArchiveObject(name: folder.path + input.text, byteCount: 0, in: folder)
        guard let object = ArchiveObject(name: folder.path + name, byteCount: input.count, in: folder),
            let compressed = try? Gzip.compress(input)
        else { return false }
        _ = object.decode(input)
        precondition(Gzip.decompress(compressed, byteCountMax: input.count) == input)
        let (records, problem) = object.decode(compressed)
        var coverage = ArchiveCoverage()
        for record in records {
            coverage.add(record, from: object)
            _ = FoundRecord(CloudTrailEvent(record.entry, region: "r"), json: record.line).cells
        }
        _ = coverage.assemble()
        return problem == nil
    }
}
