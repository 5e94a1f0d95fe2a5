package import ByteCodec
import Encodings
import Raft

/// The first byte of an encoded cluster command. Numbers are never reused.
private enum ClusterCommandTag: UInt8 {
    case createCluster = 1
    case createJoinToken = 2
    case admitNode = 3
    case updateNode = 4
    case removeNode = 5
    case refoundBySurvivor = 6
    case refoundByNewcomer = 7
    case authority = 8
    case revokeJoinToken = 9
}

extension ByteWriter {
    private mutating func write(_ tag: ClusterCommandTag) { write(tag.rawValue) }

    mutating func write(_ command: ClusterCommand) {
        switch command {
        case .createCluster(let members):
            write(ClusterCommandTag.createCluster)
            write(members.authorityPEM)
            write(field: members.sealedAuthorityKey)
            write(members.firstNode)
        case .createJoinToken(let hash, let expiresAt):
            write(ClusterCommandTag.createJoinToken)
            write(hash)
            write(expiresAt)
        case .revokeJoinToken(let hash):
            write(ClusterCommandTag.revokeJoinToken)
            write(hash)
        case .admitNode(let tokenHash, let node):
            write(ClusterCommandTag.admitNode)
            write(tokenHash)
            write(node)
        case .updateNode(let members):
            write(ClusterCommandTag.updateNode)
            write(members.id.raw)
            write(optional: members.peerAddress) { $0.write($1) }
            write(optional: members.apiAddress) { $0.write($1) }
            write(optional: members.keys) {
                $0.write($1.current)
                $0.write($1.next)
            }
            write(optional: members.version) { $0.write($1) }
        case .removeNode(let id):
            write(ClusterCommandTag.removeNode)
            write(id.raw)
        case .refound(by: .survivor(let id)):
            write(ClusterCommandTag.refoundBySurvivor)
            write(id.raw)
        case .refound(by: .newcomer(let node)):
            write(ClusterCommandTag.refoundByNewcomer)
            write(node)
        case .authority(let command):
            write(ClusterCommandTag.authority)
            write(command)
        }
    }

    package mutating func write(_ node: NewNode) {
        write(optional: node.name) { $0.write($1) }
        write(node.peerAddress)
        write(node.apiAddress)
        write(node.publicKey)
        write(node.version)
    }
}

extension ByteReader {
    mutating func clusterCommand() throws(DecodingFailure) -> ClusterCommand {
        guard let tag = ClusterCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .createCluster:
            return .createCluster(
                CreateCluster(
                    authorityPEM: try text(max: StateLimits.certificateBytesMax),
                    sealedAuthorityKey: try field(max: StateLimits.sealedPrivateKeyBytesMax), firstNode: try newNode()))
        case .createJoinToken: return .createJoinToken(hash: try digest(), expiresAt: try timestamp())
        case .revokeJoinToken: return .revokeJoinToken(hash: try digest())
        case .admitNode: return .admitNode(tokenHash: try digest(), try newNode())
        case .updateNode:
            return .updateNode(
                UpdateNode(
                    id: NodeID(try number()),
                    peerAddress: try optional { reader throws(DecodingFailure) in try reader.nodeAddress() },
                    apiAddress: try optional { reader throws(DecodingFailure) in try reader.nodeAddress() },
                    keys: try optional { reader throws(DecodingFailure) in
                        UpdateNode.KeyChange(current: try reader.digest(), next: try reader.digest())
                    },
                    version: try optionalText(max: StateLimits.nodeVersionBytesMax)))
        case .removeNode: return .removeNode(NodeID(try number()))
        case .refoundBySurvivor: return .refound(by: .survivor(NodeID(try number())))
        case .refoundByNewcomer: return .refound(by: .newcomer(try newNode()))
        case .authority: return .authority(try caCommand())
        }
    }

    package mutating func newNode() throws(DecodingFailure) -> NewNode {
        NewNode(
            name: try optionalText(max: StateLimits.nodeNameBytesMax), peerAddress: try nodeAddress(), apiAddress: try nodeAddress(),
            publicKey: try digest(), version: try text(max: StateLimits.nodeVersionBytesMax))
    }
}

/// The first byte of an encoded refusal. Numbers are never reused.
private enum ClusterFailureTag: UInt8, CaseIterable {
    case clusterAlreadyExists = 1
    case clusterNotFound = 2
    case joinTokenUnknown = 3
    case joinTokenExpired = 4
    case joinTokenUsed = 5
    case joinTokenAlreadyExists = 6
    case tooManyJoinTokens = 7
    case nodeNotFound = 8
    case nodeRemoved = 9
    case nodeKeyTaken = 10
    case nodeKeyUnknown = 11
    case lastNode = 12
    case podNotTrusted = 13
    case podJoinedBefore = 14
    case podNameTaken = 15
}

extension ClusterFailure {
    static let tags = ClusterFailureTag.allCases.map { Int($0.rawValue) }
}

extension ByteWriter {
    mutating func write(_ failure: ClusterFailure) {
        let (tag, node): (ClusterFailureTag, NodeID?) =
            switch failure {
            case .clusterAlreadyExists: (.clusterAlreadyExists, nil)
            case .clusterNotFound: (.clusterNotFound, nil)
            case .joinTokenUnknown: (.joinTokenUnknown, nil)
            case .joinTokenExpired: (.joinTokenExpired, nil)
            case .joinTokenUsed: (.joinTokenUsed, nil)
            case .joinTokenAlreadyExists: (.joinTokenAlreadyExists, nil)
            case .tooManyJoinTokens: (.tooManyJoinTokens, nil)
            case .nodeNotFound(let id): (.nodeNotFound, id)
            case .nodeRemoved(let id): (.nodeRemoved, id)
            case .nodeKeyTaken(let id): (.nodeKeyTaken, id)
            case .nodeKeyUnknown: (.nodeKeyUnknown, nil)
            case .lastNode: (.lastNode, nil)
            case .podNotTrusted: (.podNotTrusted, nil)
            case .podJoinedBefore(let id): (.podJoinedBefore, id)
            case .podNameTaken(let id): (.podNameTaken, id)
            }
        write(tag.rawValue)
        if let node { write(node.raw) }
    }
}

extension ByteReader {
    mutating func clusterFailure() throws(DecodingFailure) -> ClusterFailure {
        guard let tag = ClusterFailureTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .clusterAlreadyExists: return .clusterAlreadyExists
        case .clusterNotFound: return .clusterNotFound
        case .joinTokenUnknown: return .joinTokenUnknown
        case .joinTokenExpired: return .joinTokenExpired
        case .joinTokenUsed: return .joinTokenUsed
        case .joinTokenAlreadyExists: return .joinTokenAlreadyExists
        case .tooManyJoinTokens: return .tooManyJoinTokens
        case .nodeNotFound: return .nodeNotFound(NodeID(try number()))
        case .nodeRemoved: return .nodeRemoved(NodeID(try number()))
        case .nodeKeyTaken: return .nodeKeyTaken(NodeID(try number()))
        case .nodeKeyUnknown: return .nodeKeyUnknown
        case .lastNode: return .lastNode
        case .podNotTrusted: return .podNotTrusted
        case .podJoinedBefore: return .podJoinedBefore(NodeID(try number()))
        case .podNameTaken: return .podNameTaken(NodeID(try number()))
        }
    }
}
