extension String {
    /// The string quoted as a single shell word.
    package var shellQuoted: String { "'" + unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'" }

    /// Like ``shellQuoted``, but omits the quotes if they are not needed.
    package var asShellWord: String {
        !isEmpty && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "%+,-./:=@_".contains($0)) }
            ? self : shellQuoted
    }
}
