extension String {
    /// As one word of a shell, whatever it holds.
    package var forShell: String { "'" + unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'" }

    /// As ``forShell``, but without quotes if it needs none.
    package var asShellWord: String {
        !isEmpty && allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "%+,-./:=@_".contains($0)) } ? self : forShell
    }
}
