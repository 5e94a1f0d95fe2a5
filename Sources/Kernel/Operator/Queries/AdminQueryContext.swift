internal import API

/// Gives admin query operations access to their node. Each node has one.
package final class AdminQueryContext: Component {
    package let node: NodeContext

    package init(on node: NodeContext) { self.node = node }

    package func everySecond() {}
}
