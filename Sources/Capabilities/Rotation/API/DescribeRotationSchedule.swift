internal import API
internal import JSON
internal import Secrets
internal import State

/// Previews the rotation dates that RotateSecret would produce with the same parameters, assuming that each rotation
/// succeeds immediately. Changes nothing.
enum DescribeRotationSchedule: SecretOperation {
    static let name = "DescribeRotationSchedule"
    static let action = DescribeRotation.name
    static let isReadOnly = true
    private static let rotationCount = 5

    struct Input: SecretInput {
        let secretID: String
        let rules: RotationRulesInput?
        let rotatesImmediately: Bool

        init(reading members: inout Members) {
            secretID = members.required("SecretId", Shapes.secretID)
            rules = members.optional("RotationRules", StructureShape(RotationRulesInput.self))
            rotatesImmediately = members.optional("RotateImmediately", BooleanShape()) ?? true
        }
    }

    static func run(_ input: Input, on secret: SecretTarget, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.require(secret).flatMap { record throws(APIError) in
            let requestedRules = try input.rules?.rules(allowsShortSchedules: call.services.allowsShortSchedules)
            return try call.read { store in
                var rotation = try store.rotations.report(of: record).rotation
                let previousSettings = rotation.settings
                rotation.settings = RotationSettings(
                    function: "", rules: requestedRules ?? previousSettings?.rules, isEnabled: true)
                rotation.run = nil
                let keepsWindow =
                    !input.rotatesImmediately && previousSettings?.isEnabled == true
                    && rotation.settings?.rules == previousSettings?.rules
                if !keepsWindow { rotation.scheduleNextWindow(after: call.now) }
                let plannedRotations = upcomingRotations(rotation, secretNumber: record.number, from: call.now)
                return ClosureOutput { json in
                    json.array("Rotations", plannedRotations) { json, plannedRotation in
                        json.object { json in
                            json.member("Date", plannedRotation.at)
                            json.member("WindowStart", plannedRotation.window.lowerBound)
                            json.member("WindowEnd", plannedRotation.window.upperBound)
                        }
                    }
                }
            }
        }
    }

    private typealias PlannedRotation = (at: Timestamp, window: ClosedRange<Timestamp>)

    private static func upcomingRotations(_ rotation: SecretRotation, secretNumber: UInt64, from now: Timestamp)
        -> [PlannedRotation]
    {
        var rotation = rotation
        return (0..<rotationCount).compactMap { _ in
            guard let window = rotation.window, let dueTime = rotation.nextTryAt(secret: secretNumber) else {
                return nil
            }
            rotation.scheduleNextWindow(after: max(dueTime, now))
            return (max(dueTime, now), window)
        }
    }
}
