internal import API
internal import HTTPServer
internal import JSON
internal import NIOCore
internal import Raft
internal import State
internal import TLS

/// The kernel's limits, for docs/reference/limits.md.
enum KernelLimits {
    static let sections = [
        LimitSection(
            "Requests",
            [
                .bytes(HTTPLimits.bodyBytesMax, "Body of a request"),
                .bytes(HTTPLimits.uploadBytesMax, "Body of a request that uploads a function's code"),
                .bytes(APIResponder.unsignedByteCountMax, "Body of AssumeRoleWithWebIdentity"),
                .bytes(HTTPLimits.requestLineBytesMax, "Request line"),
                .bytes(HTTPLimits.headerLineBytesMax, "One header, except Cookie"),
                .count(HTTPLimits.headersMax, "Headers of a request"),
                .bytes(HTTPLimits.headerBlockBytesMax, "All headers together"),
                .bytes(HTTPLimits.uploadHeadBytesMax, "All headers of a large upload together"),
                .count(JSONLimits().depth, "Levels of nesting in JSON"),
                .count(JSONLimits().values, "Values in JSON"),
                .characters(JSONLimits().numberBytes, "A number in JSON"),
                .count(QueryForm.parametersMax, "Parameters of an IAM or STS call"),
                .bytes(HTTPServer.Configuration().inputBytesMax, "All requests that are still arriving at a node"),
                .bytes(HTTPServer.Configuration().uploadBytesMax, "All uploads that are still arriving at a node"),
                .bytes(MemoryBudget.byteCountDefault, "All running calls and unsent responses of a node"),
                .count(HTTPServer.Configuration().handshakesMax, "Unfinished TLS handshakes at a node"),
                .bytes(HTTPLimits.proxyHeaderBytesMax, "Header of the PROXY protocol"),
                .duration(TLSHandler.handshakeTimeoutDefault, "Time for a TLS handshake, with any PROXY header"),
                .duration(HTTPConnectionConfiguration().headTimeout, "Time to send the headers"),
                .duration(HTTPConnectionConfiguration().bodyTimeout, "Time to send the body"),
                .duration(
                    HTTPConnectionConfiguration().writeTimeout, "Time that a client may read nothing of a response"),
                .duration(HTTPConnectionConfiguration().idleTimeout, "Time that a connection may be idle"),
            ]),
        LimitSection(
            "The cluster",
            [
                .count(Limits.nodesMax, "Nodes of a cluster"),
                .count(StateLimits.joinTokensMax, "Join tokens"),
                .seconds(AdminHandler.tokenSecondsMax, "Lifetime of a join token"),
                .bytes(ReserveAllowance.byteCountMax, "Revocations of one kind through a node while a disk is low"),
                .bytes(
                    ReserveAllowance.accountByteCountMax,
                    "One account's revocations of one kind through a node while a disk is low"),
                .count(Finding.listedMax, "Findings of one code, severity and account that conclave status lists"),
                .count(Finding.listedTotalMax, "Findings of one code that conclave status lists"),
            ]),
    ]
}
