internal import API

/// Gives the operations of looks their node. One for each node.
package final class LookDesk: Component {
    let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func everySecond() {}
}
