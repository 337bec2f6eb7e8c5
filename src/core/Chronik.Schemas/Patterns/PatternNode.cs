namespace Chronik.Schemas;

/// <summary>A part of a parsed regular expression.</summary>
/// <param name="MayBeEmpty">True if the part can match without taking a character.</param>
internal abstract record PatternNode(bool MayBeEmpty)
{
    public const int Unbounded = int.MaxValue;

    /// <summary>One code point.</summary>
    public sealed record Character(Func<int, bool> Accepts) : PatternNode(false);

    public sealed record Sequence(List<PatternNode> Parts) : PatternNode(Parts.TrueForAll(part => part.MayBeEmpty));

    public sealed record Choice(List<PatternNode> Parts) : PatternNode(Parts.Exists(part => part.MayBeEmpty));

    public sealed record Repeat(PatternNode Body, int Min, int Max, bool IsLazy) : PatternNode(Min == 0 || Body.MayBeEmpty);

    public sealed record Capture(PatternNode Body, int Group) : PatternNode(Body.MayBeEmpty);

    /// <summary>.NET's balancing group: takes the last capture from another group, and captures the text between the two.</summary>
    public sealed record Balance(Capture Own, string Other) : PatternNode(Own.MayBeEmpty);

    /// <summary>.NET's conditional: asks whether the group with this name has a capture. Without such a group, it tries the test.</summary>
    public sealed record Condition(string? Name, PatternNode Test, PatternNode Yes, PatternNode No)
        : PatternNode(Yes.MayBeEmpty || No.MayBeEmpty);

    /// <param name="Group">A group's number or name.</param>
    public sealed record Reference(string Group, bool IgnoresCase) : PatternNode(true);

    public sealed record Look(PatternNode Body, bool IsBehind, bool IsNegative) : PatternNode(true);

    /// <summary>Keeps the first match of its body, and tries no other.</summary>
    public sealed record Atomic(PatternNode Body) : PatternNode(Body.MayBeEmpty);

    /// <param name="Kind">The letter of its escape, or ^ and $ for the ends of a line.</param>
    public sealed record Anchor(char Kind) : PatternNode(true);
}
