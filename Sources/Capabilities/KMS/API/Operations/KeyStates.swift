internal import API
internal import JSON
internal import Policies
internal import State

/// Operations that enable, disable and delete keys (kms-api.md 4, 5.2). ``KeySweeper`` deletes a key when its waiting
/// period ends.
extension KMS {
    enum EnableKey: KMSOperation {
        typealias Input = KeyInput

        static func subject(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
            try KMS.set(.enabled, of: key, call)
        }
    }

    enum DisableKey: KMSOperation {
        typealias Input = KeyInput

        static func subject(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
            try KMS.set(.disabled, of: key, call)
        }
    }

    private static func set(_ state: KeyRecord.State, of key: LoadedKey, _ call: Call) throws(APIError) -> Reply<
        PlainOutput
    > {
        try key.requireNotPendingDeletion()
        return try call.edit(key) { $0.state = state }
    }

    enum ScheduleKeyDeletion: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let days: Int64

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                days = members.optional("PendingWindowInDays", IntegerShape()) ?? 30
            }
        }

        static func subject(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            guard (7...30).contains(input.days) || input.days == 0 && call.services.takesShortSchedules else {
                throw APIError(.validation, "PendingWindowInDays must be between 7 and 30")
            }
            return try NamedKey(
                input.keyID,
                use: KeyUse(conditionValues: ["kms:schedulekeydeletionpendingwindowindays": .text("\(input.days)")]),
                call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
            try key.requireNotPendingDeletion()
            let date = call.now.adding(days: Int(input.days))
            let answer = PlainOutput { json in
                json.member("KeyId", key.arn)
                json.member("KeyState", "PendingDeletion")
                json.member("DeletionDate", date)
                json.member("PendingWindowInDays", input.days)
            }
            return try call.edit(key, answer: answer) { $0.state = .pendingDeletion(date) }
        }
    }

    enum CancelKeyDeletion: KMSOperation {
        typealias Input = KeyInput

        static func subject(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
            guard case .pendingDeletion = key.record.state else {
                throw APIError(.kms(.invalidState), "\(key.arn) is not pending deletion.")
            }
            return try call.edit(key, answer: key.keyIDOutput) { $0.state = .disabled }
        }
    }
}
