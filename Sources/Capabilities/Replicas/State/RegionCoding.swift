package import ByteCodec
import Encodings
import Keyring
import Secrets
import State

/// The first byte of an encoded region command. Numbers are never reused.
private enum RegionCommandTag: UInt8 {
    case createToken = 1
    case pair = 2
    case setPaused = 3
    case removeRegion = 4
    case createSecret = 5
    case addReplicas = 6
    case removeReplicas = 7
    case promote = 8
    case beginSession = 9
    case setHistoryID = 10
    case deliver = 11
    case settleDeliveries = 12
    case setEndpoints = 13
    case takeOver = 14
    case rejoin = 15
    case setMembers = 16
    case beginPromotion = 17
    case accounts = 18
    case rejoinAsPlanned = 31
    case restoreReplaced = 32
    case settleAccounts = 33
    case setLevel = 45
    case rejoinEndingSessions = 46
}

/// Encodes whether a ``ReplicaRequest`` may overwrite existing secrets with the same name.
private enum OverwriteTag: UInt8 {
    case none = 0
    case forced = 1
    case forcedByRequester = 2
}

/// Replaces the optional key of a target that is a rule's replica.
private let ruleTargetTag: UInt8 = 2

extension [UInt8] {
    private mutating func write(_ tag: RegionCommandTag) { write(tag.rawValue) }

    mutating func write(_ command: RegionCommand) {
        switch command {
        case .createToken(let key, let expiresAt):
            write(RegionCommandTag.createToken)
            write(key)
            write(expiresAt)
        case .pair(let region, let token, let configuredEndpoints):
            write(RegionCommandTag.pair)
            write(region)
            write(token)
            write(configuredEndpoints)
        case .setPaused(let isPaused, let region):
            write(RegionCommandTag.setPaused)
            write(isPaused)
            write(region)
        case .setEndpoints(let endpoints, let region):
            write(RegionCommandTag.setEndpoints)
            write(list: endpoints) { $0.write($1) }
            write(region)
        case .setLevel(let level, let region):
            write(RegionCommandTag.setLevel)
            write(level.rawValue)
            write(region)
        case .setMembers(let members, let region):
            write(RegionCommandTag.setMembers)
            write(members)
            write(region)
        case .removeRegion(let region):
            write(RegionCommandTag.removeRegion)
            write(region)
        case .beginPromotion(let region, let number):
            write(RegionCommandTag.beginPromotion)
            write(region)
            write(number)
        case .accounts(let command):
            write(RegionCommandTag.accounts)
            write(command)
        case .createSecret(let command, let request):
            write(RegionCommandTag.createSecret)
            write(command)
            write(request)
        case .addReplicas(let secret, let request):
            write(RegionCommandTag.addReplicas)
            write(secret)
            write(request)
        case .removeReplicas(let secret, let regions):
            write(RegionCommandTag.removeReplicas)
            write(secret)
            write(list: regions) { $0.write($1) }
        case .promote(let secret):
            write(RegionCommandTag.promote)
            write(secret)
        case .takeOver(let secret):
            write(RegionCommandTag.takeOver)
            write(secret)
        case .rejoin(let region):
            write(RegionCommandTag.rejoin)
            write(region)
        case .rejoinAsPlanned(let region, let plan, let keepsHistory):
            write(RegionCommandTag.rejoinAsPlanned)
            write(region)
            write(plan)
            write(keepsHistory)
        case .rejoinEndingSessions(let region, let plan, let keepsHistory):
            write(RegionCommandTag.rejoinEndingSessions)
            write(region)
            write(plan)
            write(keepsHistory)
        case .restoreReplaced(let secret):
            write(RegionCommandTag.restoreReplaced)
            write(secret)
        case .settleAccounts(let region, let accounts):
            write(RegionCommandTag.settleAccounts)
            write(region)
            write(list: accounts)
        case .beginSession(let region):
            write(RegionCommandTag.beginSession)
            write(region)
        case .setHistoryID(let region, let history):
            write(RegionCommandTag.setHistoryID)
            write(region)
            write(history)
        case .deliver(let region, let session, let copies):
            write(RegionCommandTag.deliver)
            write(region)
            write(session)
            write(list: copies) { $0.write(replica: $1) }
        case .settleDeliveries(let region, let settlements):
            write(RegionCommandTag.settleDeliveries)
            write(region)
            write(list: settlements) { $0.write($1) }
        }
    }
}

extension ByteWriter {
    /// An optional expiry is marked by a zero byte. This is unambiguous, because a value starts with the length of its
    /// key reference, which is never empty.
    mutating func write(replica copy: SecretCopy<ReplicaValue>) {
        write(copy) {
            $0.write($1.fingerprint)
            if let expiry = $1.expiry {
                $0.write(UInt8(0))
                $0.write(expiry)
            }
            $0.write($1.value)
        }
    }

    fileprivate mutating func write(_ request: ReplicaRequest) {
        write(request.targets)
        guard let requester = request.requester else { return write(request.isForced) }
        write(OverwriteTag.forcedByRequester.rawValue)
        write(field: requester)
    }

    package mutating func write(_ targets: [ReplicaRequest.Target]) {
        write(list: targets) {
            $0.write($1.region)
            if $1.isRuleReplica { $0.write(ruleTargetTag) } else { $0.write(optional: $1.kmsKeyID) { $0.write($1) } }
        }
    }
}

extension ByteReader {
    mutating func regionCommand() throws(DecodingFailure) -> RegionCommand {
        guard let tag = RegionCommandTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .createToken: return .createToken(key: try digest(), expiresAt: try timestamp())
        case .pair: return .pair(try read(), token: try read(), configuredEndpoints: try read())
        case .setPaused: return .setPaused(try flag(), region: try regionName())
        case .setEndpoints: return .setEndpoints(try storedEndpoints(), region: try regionName())
        case .setMembers: return .setMembers(try read(), region: try regionName())
        case .setLevel: return .setLevel(FeatureLevel(rawValue: try number()), region: try regionName())
        case .removeRegion: return .removeRegion(region: try regionName())
        case .beginPromotion: return .beginPromotion(from: try regionName(), number: try number())
        case .accounts: return .accounts(try accountsCommand())
        case .createSecret: return .createSecret(try createSecret(), try replicaRequest())
        case .addReplicas: return .addReplicas(try reference(), try replicaRequest())
        case .removeReplicas: return .removeReplicas(try reference(), regions: try regionNames())
        case .promote: return .promote(try reference())
        case .takeOver: return .takeOver(try reference())
        case .rejoin: return .rejoin(region: try regionName())
        case .rejoinAsPlanned:
            return .rejoinAsPlanned(region: try regionName(), plan: try digest(), keepsHistory: try flag())
        case .rejoinEndingSessions:
            return .rejoinEndingSessions(region: try regionName(), plan: try digest(), keepsHistory: try flag())
        case .restoreReplaced: return .restoreReplaced(try reference())
        case .settleAccounts:
            return .settleAccounts(region: try regionName(), try list(max: StateLimits.deliveriesPerBatchMax))
        case .beginSession: return .beginSession(from: try regionName())
        case .setHistoryID: return .setHistoryID(of: try regionName(), to: try number())
        case .deliver:
            let region = try regionName()
            let session = try number(UInt64.self)
            let copies = try list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                try reader.replicaCopy()
            }
            return .deliver(from: region, session: session, copies)
        case .settleDeliveries:
            let region = try regionName()
            return .settleDeliveries(
                region: region,
                try list(max: StateLimits.deliveriesPerBatchMax) { reader throws(DecodingFailure) in
                    try reader.settlement()
                })
        }
    }

    mutating func replicaCopy() throws(DecodingFailure) -> SecretCopy<ReplicaValue> {
        try secretCopy { reader throws(DecodingFailure) in
            let fingerprint = try reader.digest()
            var lookahead = reader
            var expiry: Expiry?
            if try lookahead.number(UInt8.self) == 0 {
                expiry = try lookahead.expiry()
                reader = lookahead
            }
            return ReplicaValue(value: try reader.encryptedValue(), fingerprint: fingerprint, expiry: expiry)
        }
    }

    mutating func regionNames() throws(DecodingFailure) -> [String] {
        try texts(max: StateLimits.regionsPerRequestMax, bytesMax: StateLimits.regionBytesMax)
    }

    private mutating func replicaRequest() throws(DecodingFailure) -> ReplicaRequest {
        var request = ReplicaRequest(try replicaTargets(max: StateLimits.regionsPerRequestMax))
        guard let tag = OverwriteTag(rawValue: try number()) else { throw .unknownValue }
        request.isForced = tag != .none
        if tag == .forcedByRequester { request.requester = try field() }
        return request
    }

    /// Reads a secret's other replicas, of which there is at most one fewer than the limit.
    package mutating func otherReplicas() throws(DecodingFailure) -> [ReplicaRequest.Target] {
        try replicaTargets(max: StateLimits.replicasPerSecretMax - 1, allowsRules: true)
    }

    private mutating func replicaTargets(max: Int, allowsRules: Bool = false) throws(DecodingFailure) -> [ReplicaRequest
        .Target]
    {
        try list(max: max) { reader throws(DecodingFailure) in
            let region = try reader.regionName()
            var lookahead = reader
            if allowsRules, try lookahead.number(UInt8.self) == ruleTargetTag {
                reader = lookahead
                return ReplicaRequest.Target(region: region, isRuleReplica: true)
            }
            return ReplicaRequest.Target(
                region: region, kmsKeyID: try reader.optionalText(max: StateLimits.kmsKeyIDBytesMax))
        }
    }
}

/// The first byte of an encoded refusal. Numbers are never reused.
private enum RegionFailureTag: UInt8 {
    case regionNotFound = 1
    case ownRegion = 2
    case regionTaken = 3
    case tokenUnknown = 4
    case tokenExpired = 5
    case tokenUsed = 6
    case tooManyTokens = 7
    case sessionEnded = 8
    case isReplica = 9
    case notReplica = 10
    case isPrimary = 11
    case hasReplicas = 12
    case tooManyReplicas = 13
    case homeIs = 14
    case isAccountReplica = 15
    case hasAccountReplica = 16
    case secondAccountReplica = 17
    case notItsReplica = 18
    case valuesWithheld = 19
}

extension ByteWriter {
    mutating func write(_ failure: RegionFailure) {
        switch failure {
        case .regionNotFound(let region):
            write(RegionFailureTag.regionNotFound.rawValue)
            write(region)
        case .regionTaken(let region):
            write(RegionFailureTag.regionTaken.rawValue)
            write(region)
        case .homeIs(let region):
            write(RegionFailureTag.homeIs.rawValue)
            write(region)
        case .hasReplicas(let arn, let regions):
            write(RegionFailureTag.hasReplicas.rawValue)
            write(arn)
            write(list: regions) { $0.write($1) }
        case .ownRegion: write(RegionFailureTag.ownRegion.rawValue)
        case .tokenUnknown: write(RegionFailureTag.tokenUnknown.rawValue)
        case .tokenExpired: write(RegionFailureTag.tokenExpired.rawValue)
        case .tokenUsed: write(RegionFailureTag.tokenUsed.rawValue)
        case .tooManyTokens: write(RegionFailureTag.tooManyTokens.rawValue)
        case .sessionEnded: write(RegionFailureTag.sessionEnded.rawValue)
        case .isReplica: write(RegionFailureTag.isReplica.rawValue)
        case .notReplica: write(RegionFailureTag.notReplica.rawValue)
        case .isPrimary: write(RegionFailureTag.isPrimary.rawValue)
        case .tooManyReplicas: write(RegionFailureTag.tooManyReplicas.rawValue)
        case .isAccountReplica: write(RegionFailureTag.isAccountReplica.rawValue)
        case .hasAccountReplica: write(RegionFailureTag.hasAccountReplica.rawValue)
        case .secondAccountReplica: write(RegionFailureTag.secondAccountReplica.rawValue)
        case .valuesWithheld: write(RegionFailureTag.valuesWithheld.rawValue)
        case .notItsReplica: write(RegionFailureTag.notItsReplica.rawValue)
        }
    }
}

extension ByteReader {
    mutating func regionFailure() throws(DecodingFailure) -> RegionFailure {
        guard let tag = RegionFailureTag(rawValue: try number()) else { throw .unknownValue }
        switch tag {
        case .regionNotFound: return .regionNotFound(try regionName())
        case .regionTaken: return .regionTaken(try regionName())
        case .homeIs: return .homeIs(try regionName())
        case .hasReplicas: return .hasReplicas(try arn(), regions: try regionNames())
        case .ownRegion: return .ownRegion
        case .tokenUnknown: return .tokenUnknown
        case .tokenExpired: return .tokenExpired
        case .tokenUsed: return .tokenUsed
        case .tooManyTokens: return .tooManyTokens
        case .sessionEnded: return .sessionEnded
        case .isReplica: return .isReplica
        case .notReplica: return .notReplica
        case .isPrimary: return .isPrimary
        case .tooManyReplicas: return .tooManyReplicas
        case .isAccountReplica: return .isAccountReplica
        case .hasAccountReplica: return .hasAccountReplica
        case .secondAccountReplica: return .secondAccountReplica
        case .valuesWithheld: return .valuesWithheld
        case .notItsReplica: return .notItsReplica
        }
    }
}
