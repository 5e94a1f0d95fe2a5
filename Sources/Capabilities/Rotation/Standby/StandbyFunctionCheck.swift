package import API
internal import LMDB
internal import Operator
internal import Secrets
internal import State

/// Checks, before a switch-over, that this region could rotate its replicas with the other region's functions.
package struct StandbyFunctionCheck: Sendable {
    private let services: Services

    private var store: StateStore { services.state.store }

    package init(_ services: Services) { self.services = services }

    /// Returns the first function whose enabled rotations would fail or stay dormant here, with the cause and the fix.
    /// Reads every replica that the functions rotate, so it blocks the calling thread.
    package func firstProblem(among keys: [FunctionKey], from region: String) throws -> (FunctionKey, String)? {
        var evaluator = StandbyRoleEvaluator(services: services)
        for key in keys {
            let source = RegionalFunctionKey(region: region, key: key)
            let numbers = try secretsWithEnabledRotation(by: source)
            guard !numbers.isEmpty else { continue }
            if let reason = try store.rotations.reasonCannotResume(with: source, prefersOwnFunction: false) {
                // Prefers the finding, since the reason's advice is for `rotation resume`.
                return (
                    key,
                    try store.functions.functionCopyFinding(for: source).map { "\($0.text) \($0.advice)" } ?? reason
                )
            }
            for number in numbers {
                guard let finding = try evaluator.finding(for: source, secretNumber: number) else { continue }
                return (key, "\(finding.text) \(finding.advice)")
            }
        }
        return nil
    }

    private func secretsWithEnabledRotation(by source: RegionalFunctionKey) throws -> [UInt64] {
        let group = RotationFunctionGroup(source: source, isDormant: false)
        let rows = try store.withIndex(RotationFunctionGroup.self) { index, _ in index.entries[group] ?? [] }
        return try store.environment.read { txn in
            try rows.compactMap { StateKeys.number(decoding: $0.key.span.bytes) }.filter {
                try store.rotations.rotation(of: $0, in: txn)?.settings?.isEnabled == true
            }
        }
    }
}
