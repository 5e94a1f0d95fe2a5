internal import API
internal import State

extension APIError.Code {
    static func ssm(_ name: String) -> APIError.Code { .service(ServiceErrorCode(service: "ssm", name: name)) }
    static let parameterNotFound = ssm("ParameterNotFound")
    static let versionNotFound = ssm("ParameterVersionNotFound")
}

/// AWS's error messages, verbatim. None quotes a parameter value.
extension APIError {
    private static let tierDocumentationLink =
        " For more information, see https://docs.aws.amazon.com/systems-manager/latest/userguide/parameter-store-advanced-parameters.html"

    static func invalid(_ message: String) -> APIError { APIError(.validation, message) }

    // MARK: Names

    static let parameterNotFound = APIError(.parameterNotFound, nil)
    static let invalidResourceID = APIError(.ssm("InvalidResourceId"), nil)
    static let malformedName = invalid(
        "Parameter name: can't be prefixed with \"ssm\" (case-insensitive). If formed as a path, it can consist of sub-paths divided by slash "
            + "symbol; each sub-path can be formed as a mix of letters, numbers and the following 3 symbols .-_")
    static let malformedSelector = invalid(
        "Invalid parameter name. Please use correct syntax for referencing a version/label  <name>:<version/label>")
    static let malformedPath = invalid(
        #"The parameter doesn't meet the parameter name requirements. The parameter name must begin with a forward slash "/". It can't be "#
            + #"prefixed with \"aws\" or \"ssm\" (case-insensitive). It must use only letters, numbers, or the following symbols: . (period), "#
            + #"- (hyphen), _ (underscore). Special characters are not allowed. All sub-paths, if specified, must use the forward slash symbol "#
            + #""/". Valid example: /get/parameters2-/by1./path0_."#)

    static func reservedName(_ name: ParameterName) -> APIError {
        APIError(.accessDenied, "No access to reserved parameter name: \(name.path.dropFirst()).")
    }

    static func versionNotFound(_ version: some StringProtocol, of name: String) -> APIError {
        APIError(
            .versionNotFound,
            "Systems Manager could not find version \(version) of \(name). Verify the version and try again.")
    }

    static func labelNotFound(_ label: String, of name: String) -> APIError {
        APIError(
            .versionNotFound,
            "Systems Manager could not find a version of \(name) that has the specified label, \(label). Verify the parameter label and try again."
        )
    }

    static func invalidToken(_ token: String) -> APIError {
        APIError(
            .ssm("InvalidNextToken"), "The following token is invalid: \(String(token.unicodeScalars.prefix(2_048))).")
    }

    // MARK: Writing

    static let tagsWithOverwrite = invalid(
        "Invalid request: tags and overwrite can't be used together. To create a parameter with tags, please remove overwrite flag. To update "
            + "tags for an existing parameter, please use AddTagsToResource or RemoveTagsFromResource.")
    static let keyWithoutSecureString = invalid("KeyId is required for SecureString type parameter only.")
    static let nestedParameter = invalid(
        "Parameter value failed to satisfy constraint: Parameter value can't nest another parameter. Do not use \"{{}}\" in the value."
    )
    static let tierDowngrade = invalid(
        "This parameter uses the advanced-parameter tier. You can't downgrade a parameter from the advanced-parameter tier to the "
            + "standard-parameter tier. If necessary, you can delete the advanced parameter and recreate it as a standard parameter. Be aware "
            + "that standard parameters have a value limit of 4096 characters.")
    static let policiesInStandardTier = invalid(
        "You can't assign parameter policies to a standard-parameter tier. You must upgrade the parameter to use the advanced-parameter tier."
            + tierDocumentationLink)
    static let malformedPattern = APIError(
        .ssm("InvalidAllowedPatternException"), "The syntax of the allowedPattern parameter is invalid.")
    static let costlyPattern = APIError(
        malformedPattern.code,
        "The allowedPattern parameter takes too long to match. Simplify it, for example by removing nested repetitions."
    )

    static func valueTooLong(for tier: ParameterTier) -> APIError {
        switch tier {
        case .standard:
            invalid(
                "Standard tier parameters support a maximum parameter value of 4096 characters. To create a larger parameter value, upgrade the "
                    + "parameter to use the advanced-parameter tier." + tierDocumentationLink)
        case .advanced:
            invalid(
                "The specified parameter value is too large. Advanced-tier parameters support a maximum parameter value of 8192 characters."
            )
        }
    }
}

extension ParameterFailure: APIRefusal {
    var apiError: APIError { apiError(about: nil) }

    func apiError(about parameter: ParameterName?) -> APIError {
        let name = parameter?.displayName ?? "the parameter"
        return switch self {
        case .notFound: APIError(.parameterNotFound, "Parameter \(name) not found.")
        case .alreadyExists:
            APIError(
                .ssm("ParameterAlreadyExists"),
                "The parameter already exists. To overwrite this value, set the overwrite option in the request to true."
            )
        case .outdated: APIError(.ssm("TooManyUpdates"), nil)
        case .tierIsFull(let tier):
            APIError(
                .ssm("ParameterLimitExceeded"),
                "You have reached the maximum number of \(tier.name.lowercased()) parameters for this AWS account and Region (\(tier.parametersMax)). "
                    + (tier == .standard
                        ? "To add more parameters, either delete existing parameters or upgrade to the advanced-parameter tier (charges apply)."
                        : "To add more parameters, delete existing parameters."))
        case .versionNotFound(let version): .versionNotFound(String(version), of: name)
        case .oldestVersionHasLabel(let version):
            APIError(
                .ssm("ParameterMaxVersionLimitExceeded"),
                "You attempted to create a new version of \(name.trimmingPrefix("/")) by calling the PutParameter API with the overwrite flag. "
                    + "Version \(version), the oldest version, can\u{2019}t be deleted because it has a label associated with it. Move the label "
                    + "to another version of the parameter, and try again.")
        case .tooManyLabels:
            APIError(
                .ssm("ParameterVersionLabelLimitExceeded"),
                "A parameter version can have maximum 10 labels.Move one or more labels to another version and try again."
            )
        case .tooManyTags: APIError(.ssm("TooManyTagsError"), nil)
        // This message is Conclave's own, because AWS has no replicas of parameters.
        case .isReplica(let region):
            .invalid(
                "\(APIError.replicaWritePrefix) parameter. Call must be made in its primary region, \(region).")
        }
    }
}
