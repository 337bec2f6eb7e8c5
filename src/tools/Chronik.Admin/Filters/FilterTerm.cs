namespace Chronik.Admin;

/// <summary>A filter, or a part of one. <see cref="FilterParser"/> makes them.</summary>
internal abstract record FilterCondition
{
    /// <summary>The terms, in the order of the filter.</summary>
    /// <param name="isNegated">True for those that must not hold, false for the others, null for all.</param>
    public IEnumerable<FilterTerm> Terms(bool? isNegated) => this switch
    {
        FilterAnd all => all.Parts.SelectMany(part => part.Terms(isNegated)),
        FilterOr any => any.Parts.SelectMany(part => part.Terms(isNegated)),
        FilterNot not => not.Part.Terms(!isNegated),
        _ => isNegated == true ? [] : [(FilterTerm)this],
    };
}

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

/// <summary>Where the parts of a comparison begin in the text of its filter, and where it ends.</summary>
internal readonly record struct TermPlace(int Start, int Operator, int Text, int End);

/// <summary>One comparison, such as <c>value.customer.id = 5</c>.</summary>
/// <param name="Path">For a header, one step with its name.</param>
/// <param name="Operator">One of = ~ &lt; &lt;= &gt; &gt;=.</param>
/// <param name="Text">The text or number to compare with.</param>
/// <param name="IsQuoted">A text in quotes is never a number, or null.</param>
internal sealed record FilterTerm(FilterSubject Subject, FilterStep[] Path, string Operator, string Text, bool IsQuoted) : FilterCondition
{
    /// <summary>Null for a word, and for a comparison of the whole key or value.</summary>
    public RecordField? Field { get; init; }

    /// <summary>Null for a word.</summary>
    public TermPlace? Place { get; init; }

    public bool IsNull { get; } = Text == "null" && !IsQuoted;

    /// <summary>The bytes that the text has in hex, such as "0a ff"; null if it is no hex.</summary>
    public byte[]? Bytes { get; } = FromHex(Text.Replace(" ", "", StringComparison.Ordinal));

    private static byte[]? FromHex(string text)
    {
        string digits = text.StartsWith("0x", StringComparison.Ordinal) ? text[2..] : text;
        return digits.Length > 0 && digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit) ? Convert.FromHexString(digits) : null;
    }
}
