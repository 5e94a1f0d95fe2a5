package import NIOCore

/// The output of an operation that uses AWS's Query protocol.
package protocol XMLOutput: Sendable {
    /// Whether the model defines an output shape. If so, clients expect a result element, even an empty one.
    static var hasResultElement: Bool { get }
    /// Writes the elements of the result.
    func write(to xml: inout XMLWriter)
}

extension XMLOutput {
    package static var hasResultElement: Bool { true }
}

/// The output of an operation that has no output shape.
package struct NoResult: XMLOutput {
    package static let hasResultElement = false

    package init() {}

    package func write(to xml: inout XMLWriter) {}
}

/// A large result that is rendered off the event loop, so that encoding the response only copies it.
package struct PrerenderedXML: XMLOutput {
    private var renderedXML = XMLWriter()

    package init(_ output: some XMLOutput) { output.write(to: &renderedXML) }

    package func write(to xml: inout XMLWriter) { xml.append(renderedXML) }
}

extension Operation where Output: XMLOutput {
    /// Wraps the output in the `Response` and `Result` elements that clients require, and adds the request ID
    /// (`iam-api.md` 3.2).
    package static func encode(_ output: Output, _ call: Call) -> ByteBuffer {
        guard case .query(_, let namespace) = call.endpoint.service.format else {
            preconditionFailure("only the Query protocol answers in XML")
        }
        var xml = XMLWriter()
        xml.element("\(name)Response", namespace: namespace) {
            if Output.hasResultElement { $0.element("\(name)Result") { output.write(to: &$0) } }
            $0.element("ResponseMetadata") { $0.element("RequestId", "\(call.requestID)") }
        }
        return xml.finish()
    }
}
