internal import Node
internal import State

extension NodeContext {
    /// Lets an operator's request see every acknowledged value, which an idle node commits only after some seconds.
    /// The wait is bounded, since a node whose disk hangs or whose state is damaged must still answer.
    func commitAppliedEntries(timeoutSeconds: Double = 1) async {
        let applier = member.node.applier
        guard !applier.isEverythingVisible, applier.busySeconds < timeoutSeconds else { return }
        _ = await Self.withTimeout(.seconds(timeoutSeconds)) { [state = member.stateHandle] in
            await state.waitUntilVisibleOrStalled()
        }
    }
}
