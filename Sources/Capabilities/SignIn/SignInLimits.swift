internal import Operator
internal import State

/// This capability's limits, for docs/reference/limits.md.
enum SignInLimits {
    static let sections = [
        LimitSection(
            "Identity providers and sign-in",
            [
                .count(Person.groupCountMax, "Groups of a person"),
                .bytes(Person.byteCountMax, "Claims of a person; the largest unused ones are dropped"),
                .count(Transition.signInsPerPersonMax, "Sessions of a person; one more ends another"),
                .count(SignInService.roleCountMax, "Roles offered to a person"),
                .seconds(FlowStep.stateLifetimeSeconds, "Time to sign in at the provider"),
                .seconds(Person.validMilliseconds / 1_000, "Time to choose a role after signing in"),
                .seconds(
                    SignInService.codeLifetimeMilliseconds / 1_000, "Time to paste the code of a login with --remote"),
            ])
    ]
}
