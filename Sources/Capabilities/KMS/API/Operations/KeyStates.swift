internal import API
internal import JSON
internal import Policies
internal import State

/// Operations that enable, disable and delete keys (kms-api.md 4, 5.2). ``KeySweeper`` deletes a key when its waiting
/// period ends.
extension KMS {
    enum EnableKey: KMSOperation {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try KMS.setState(.enabled, of: key, call)
        }
    }

    enum DisableKey: KMSOperation {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try KMS.setState(.disabled, of: key, call)
        }
    }

    private static func setState(_ state: KeyRecord.State, of key: LoadedKey, _ call: Call) throws(APIError) -> Reply<
        ClosureOutput
    > {
        try key.requireNotPendingDeletion()
        return try call.proposeEdit(key) { $0.state = state }
    }

    enum ScheduleKeyDeletion: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let pendingWindowDays: Int64

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                pendingWindowDays = members.optional("PendingWindowInDays", IntegerShape()) ?? 30
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            guard
                (7...30).contains(input.pendingWindowDays)
                    || input.pendingWindowDays == 0 && call.services.allowsShortSchedules
            else {
                throw APIError(.validation, "PendingWindowInDays must be between 7 and 30")
            }
            return try NamedKey(
                input.keyID,
                use: KeyUse(conditionValues: [
                    "kms:schedulekeydeletionpendingwindowindays": .text("\(input.pendingWindowDays)")
                ]),
                call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            try key.requireNotPendingDeletion()
            let date = call.services.state.store.steadyClock.latestTime(call.now).adding(
                days: Int(input.pendingWindowDays))
            let answer = ClosureOutput { json in
                json.member("KeyId", key.arn)
                json.member("KeyState", "PendingDeletion")
                json.member("DeletionDate", date)
                json.member("PendingWindowInDays", input.pendingWindowDays)
            }
            return try call.proposeEdit(key, answer: answer) { $0.state = .pendingDeletion(date) }
        }
    }

    enum CancelKeyDeletion: KMSOperation {
        typealias Input = KeyInput

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            guard case .pendingDeletion = key.record.state else {
                throw APIError(.kms(.invalidState), "\(key.arn) is not pending deletion.")
            }
            return try call.proposeEdit(key, answer: key.keyIDOutput) { $0.state = .disabled }
        }
    }
}
