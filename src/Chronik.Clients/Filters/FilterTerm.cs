namespace Chronik.Clients;

/// <summary>A filter, or a part of one. <see cref="FilterParser"/> makes them.</summary>
internal abstract record FilterCondition;

/// <summary>Holds if all parts hold. Without parts it holds for every record.</summary>
internal sealed record FilterAnd(FilterCondition[] Parts) : FilterCondition;

internal sealed record FilterOr(FilterCondition[] Parts) : FilterCondition;

internal sealed record FilterNot(FilterCondition Part) : FilterCondition;

/// <summary>The part of a record that a term of a filter looks at.</summary>
internal enum FilterSubject
{
    /// <summary>The key, the value and all headers.</summary>
    Anything,
    Key,
    Value,
    Header,
}

/// <summary>A step of a path: a field of an object, or an element of an array.</summary>
/// <param name="Name">In UTF-8; null for an element.</param>
internal readonly record struct FilterStep(byte[]? Name, int Index = 0);

/// <summary>One comparison, such as <c>value.customer.id = 5</c>.</summary>
/// <param name="Path">For a header, one step with its name.</param>
/// <param name="Operator">One of = ~ &lt; &lt;= &gt; &gt;=.</param>
/// <param name="Text">The text or number to compare with.</param>
/// <param name="IsQuoted">A text in quotes is never a number, or null.</param>
internal sealed record FilterTerm(FilterSubject Subject, FilterStep[] Path, string Operator, string Text, bool IsQuoted) : FilterCondition
{
    public bool IsNull { get; } = Text == "null" && !IsQuoted;

    /// <summary>The bytes that the text has in hex, such as "0a ff"; null if it is no hex.</summary>
    public byte[]? Bytes { get; } = FromHex(Text.Replace(" ", "", StringComparison.Ordinal));

    private static byte[]? FromHex(string text)
    {
        string digits = text.StartsWith("0x", StringComparison.Ordinal) ? text[2..] : text;
        return digits.Length > 0 && digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit) ? Convert.FromHexString(digits) : null;
    }
}
