package import Policies

extension Policy {
    /// Whether this resource policy allows an AWS service principal to perform `action` on the resource `arn`.
    ///
    /// - Parameters:
    ///   - source: The ARN of the resource on whose behalf the service acts (`aws:SourceArn`).
    ///   - context: Supplies the request's other condition keys.
    package func allowsService(
        _ service: String, _ action: String, on arn: String, for source: String, context: RequestContext = { _ in nil }
    ) -> Bool {
        guard let resource = ResourceName(arn: arn) else { return false }
        let request = AccessRequest(caller: .service(service), action: Action(action), resource: resource)
        return CallerPolicies.none.decide(request, resourcePolicy: self) { key in
            switch key {
            case .known(.sourceARN): .text(source)
            case .known(.sourceAccount): ResourceName(arn: source).map { .text($0.account) }
            case .known(.principalIsAWSService): .flag(true)
            case .known(.principalServiceName): .text(service)
            case .known(.principalServiceNames): .texts([service])
            default: context(key)
            }
        }.isAllowed
    }
}
