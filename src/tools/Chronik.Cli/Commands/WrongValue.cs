using System.CommandLine.Parsing;

namespace Chronik.Cli;

/// <summary>Rewrites the parser's messages about values, which name .NET types and have several lines.</summary>
internal static class WrongValue
{
    /// <summary>The text to show. Only messages about a wrong type or an unknown choice are rewritten.</summary>
    public static string MessageOf(ParseError error)
    {
        bool isWrongType = error.Message.StartsWith("Cannot parse argument", StringComparison.Ordinal);
        bool isUnknownChoice = error.Message.Contains("Must be one of:", StringComparison.Ordinal);
        if (!isWrongType && !isUnknownChoice) return error.Message;
        SymbolResult? result = error.SymbolResult?.Parent as OptionResult ?? error.SymbolResult;
        (string name, Type type) = result switch
        {
            OptionResult option => (option.IdentifierToken?.Value ?? option.Option.Name, option.Option.ValueType),
            ArgumentResult argument => (argument.Argument.Name, argument.Argument.ValueType),
            _ => ("the value", typeof(string)),
        };
        string? value = result?.Tokens.Select(token => token.Value)
            .FirstOrDefault(word => error.Message.Contains($"'{word}'", StringComparison.Ordinal));
        // The parser lists the allowed values after its first line: one on each line, in single quotes.
        string choices = string.Join(", ", error.Message.Split('\n').Skip(1).Select(line => line.Trim().Trim('\'')));
        return $"{name} {value}: {(choices.Length > 0 ? $"must be one of {choices}" : RuleOf(type, value))}";
    }

    private static string RuleOf(Type type, string? value)
    {
        Type elementType = type.GetElementType() ?? Nullable.GetUnderlyingType(type) ?? type;
        bool isDigits = value is { Length: > 0 } && value.All(char.IsAsciiDigit);
        return Type.GetTypeCode(elementType) switch
        {
            TypeCode.Boolean => "must be true or false",
            >= TypeCode.SByte and <= TypeCode.UInt64 => isDigits ? "is too large" : "must be a whole number",
            >= TypeCode.Single and <= TypeCode.Decimal => "must be a number",
            _ => "is not understood; --help says more",
        };
    }
}
