internal import HTTPServer
internal import JSON
internal import NIOCore
internal import State

extension FailoverContext {
    /// - Parameter isFromReplica: Nil if the call named no existing item. This cluster's role then decides.
    func responseHeaders(isFromReplica: Bool?) -> [HTTPHeader] {
        let answeringRegion = HTTPHeader("x-conclave-region", services.scope.region)
        guard isFromReplica ?? region.isStandby else { return [answeringRegion] }
        return [answeringRegion, HTTPHeader("x-conclave-replica-of", region.name)]
    }

    /// Moves the secrets' and parameters' `ARN` members of a JSON response into the signed region, and wipes `body`.
    /// Values stay as they are: JSON escapes the quotes in a string, so no string can contain such a member.
    func rewritingARNs(in body: ByteBuffer) -> ByteBuffer {
        guard isSignedForRegion else { return body }
        let local = services.scope
        let regionByteCount = local.region.utf8.count
        let patterns = ["secretsmanager", "ssm"].map {
            Array(#""ARN":"arn:\#(local.partition):\#($0):\#(local.region):"#.utf8)
        }
        defer { JSONWriter.wipe(body) }
        return body.withUnsafeReadableBytes { bytes in
            var regionOffsets: [Int] = []
            for offset in bytes.indices where bytes[offset] == UInt8(ascii: "{") || bytes[offset] == UInt8(ascii: ",") {
                for pattern in patterns where bytes[(offset + 1)...].starts(with: pattern) {
                    regionOffsets.append(offset + pattern.count - regionByteCount)
                }
            }
            // The buffer must not grow, which would leave a copy of a value behind.
            var result = ByteBufferAllocator().buffer(
                capacity: bytes.count + regionOffsets.count * region.name.utf8.count)
            var start = 0
            for offset in regionOffsets {
                result.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[start..<offset]))
                result.writeString(region.name)
                start = offset + regionByteCount
            }
            result.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[start...]))
            return result
        }
    }
}
