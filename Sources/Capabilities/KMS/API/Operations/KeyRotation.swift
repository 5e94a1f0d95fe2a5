internal import API
internal import JSON
internal import Keyring
internal import Policies
internal import State

/// Key rotation: a key gets new material, and keeps the old material to decrypt existing ciphertexts (kms-api.md 5.5).
/// ``KeySweeper`` runs scheduled rotations.
extension KMS {
    enum EnableKeyRotation: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let periodDays: Int64

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                periodDays = members.optional("RotationPeriodInDays", IntegerShape(range: 90...2560)) ?? 365
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(
                input.keyID, use: KeyUse(conditionValues: ["kms:rotationperiodindays": .text("\(input.periodDays)")]),
                call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireRotatable()
            try key.requireEnabled()
            // Keep the start time, so that a tool that repeats this call every day does not postpone the rotation.
            let schedule = KeyRecord.Schedule(
                days: UInt16(input.periodDays), periodStart: key.record.schedule?.periodStart ?? call.now)
            return try call.proposeEdit(key) { $0.schedule = schedule }
        }
    }

    enum DisableKeyRotation: KMSOperation {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireRotatable()
            try key.requireEnabled()
            return try call.proposeEdit(key) { $0.schedule = nil }
        }
    }

    enum RotateKeyOnDemand: KMSOperation {
        typealias Input = KeyInput
        static let onDemandRotationsMax = 25

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireRotatable()
            try key.requireEnabled()
            guard key.record.rotations.count(where: \.isOnDemand) < onDemandRotationsMax else {
                throw APIError(
                    .limitExceeded,
                    "The on-demand rotations limit has been reached for the given keyId. No more on-demand rotations can be performed for this key: "
                        + key.arn)
            }
            let changes = try call.store.runQuery { try key.record.rotated(at: call.now, onDemand: true, $0.keyring) }
            return try call.propose(changes, of: key, answer: key.keyIDOutput)
        }
    }

    enum GetKeyRotationStatus: KMSQuery {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let schedule: KeyRecord.Schedule? =
                if case .pendingDeletion = key.record.state { nil } else { key.record.schedule }
            return ClosureOutput { json in
                json.member("KeyId", key.arn)
                json.member("KeyRotationEnabled", schedule != nil)
                guard let schedule else { return }
                json.member("RotationPeriodInDays", Int64(schedule.days))
                json.member("NextRotationDate", schedule.nextRotationAt)
            }
        }
    }

    enum ListKeyRotations: KMSQuery {
        struct Input: InputStructure {
            let list: KeyListInput
            let includesOriginalMaterial: Bool

            init(reading members: inout Members) {
                list = KeyListInput(reading: &members)
                includesOriginalMaterial =
                    members.optional("IncludeKeyMaterial", KMSShapes.oneOf("ALL_KEY_MATERIAL ROTATIONS_ONLY"))
                    == "ALL_KEY_MATERIAL"
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.list.keyID, call)
        }

        static func answer(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> ClosureOutput {
            let generations = key.record.generations.filter { input.includesOriginalMaterial || $0.number > 1 }
            return try input.list.paging.page("Rotations", generations, of: key.arn, defaultLimit: 100, call) {
                KMSPaging.sortKey($0.number)
            } write: { json, generation in
                json.member("KeyId", key.arn)
                json.member("KeyMaterialId", generation.materialID)
                json.member("KeyMaterialState", generation == key.record.newestGeneration ? "CURRENT" : "NON_CURRENT")
                guard let rotation = key.record.rotations.prefix(generation.number - 1).last else { return }
                json.member("RotationDate", rotation.at)
                json.member("RotationType", rotation.isOnDemand ? "ON_DEMAND" : "AUTOMATIC")
            }
        }
    }
}

extension LoadedKey {
    fileprivate func requireRotatable() throws(APIError) {
        guard record.spec == .symmetric else {
            throw APIError(
                .kms(.unsupported),
                "\(arn) has the key spec \(record.spec.name), which does not rotate. Create a new key, and move the alias."
            )
        }
    }
}
