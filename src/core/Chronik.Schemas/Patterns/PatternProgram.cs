using static Chronik.Schemas.PatternNode;

namespace Chronik.Schemas;

internal enum PatternCode
{
    /// <summary>The pattern, or the body of a look or an atomic group, has matched.</summary>
    Done,
    Character,

    /// <summary>Takes from Min to Max characters of one class, as many as possible first.</summary>
    Run,

    /// <summary>Tries Next, and then Other.</summary>
    Fork,

    /// <summary>Sets a loop's count in Register to 0.</summary>
    StartCount,

    /// <summary>Enters the body in Other, or leaves the loop, as its count allows.</summary>
    Loop,

    /// <summary>Ends a pass through a loop. The register after that of the count has the position where the pass began.</summary>
    EndPass,

    /// <summary>Stores the position in Register.</summary>
    Mark,

    /// <summary>Adds a capture to a group. Register has where it began, and the next register has the group's last capture.</summary>
    Capture,

    /// <summary>Takes the last capture from the group with OtherRegister, and captures the text since then.</summary>
    Balance,

    /// <summary>Goes to Next if Test matches, or without one if the group has a capture. Otherwise goes to Other.</summary>
    Condition,
    Reference,
    Anchor,
    Look,
    Atomic,
}

/// <summary>One instruction of a compiled pattern.</summary>
internal sealed class PatternStep(PatternCode code, PatternNode? node, PatternStep? next)
{
    public PatternCode Code => code;

    public PatternNode? Node => node;

    public PatternStep? Next { get; set; } = next;

    public PatternStep? Other { get; set; }

    public Func<int, bool>? Accepts { get; init; }

    public PatternStep? Test { get; init; }

    public int Register { get; init; }

    public int OtherRegister { get; init; }

    /// <summary>-1 in a look behind, which reads from right to left.</summary>
    public int Direction { get; init; } = 1;

    /// <summary>The step's rows in the table of tried positions. Null if more than position and counts decide on its outcome.</summary>
    public (int First, PatternCount[] Counts)? Rows { get; init; }
}

/// <summary>The count of a loop around a step, and how many of its values make a difference.</summary>
internal readonly record struct PatternCount(int Register, int Values);

/// <summary>A compiled pattern. Repeats are counted and not written out, so its size is linear in that of its text. Immutable.</summary>
/// <remarks>
/// The matcher keeps its state in registers. If the pattern refers to groups, group n has the registers 2n and 2n + 1. Each counted loop
/// has two more. To avoid repeating work, the matcher also keeps a table of the text positions at which it has tried a step. In that table,
/// a step has one row for each combination of the counts of the loops around it.
/// </remarks>
internal sealed class PatternProgram
{
    private const int MaxRowsOfStep = 256;
    private const int MaxMergedChoices = 8;

    private static readonly PatternStep Done = new(PatternCode.Done, null, null);

    private readonly PatternParser _parser;

    /// <exception cref="ArgumentException">The text is no regular expression.</exception>
    public PatternProgram(string text)
    {
        _parser = new PatternParser(text);
        PatternNode root = _parser.Parse();
        Registers = _parser.HasReferences ? 2 * (_parser.GroupCount + 1) : 0;
        First = Compile(root, Done, new Place(Direction: 1, _parser.HasReferences ? null : []));
    }

    public PatternStep First { get; }

    public int Registers { get; private set; }

    public int Rows { get; private set; }

    private PatternStep Compile(PatternNode node, PatternStep next, Place place) => node switch
    {
        _ when AsCharacter(node) is { } test => new(PatternCode.Character, node, next) { Accepts = test, Direction = place.Direction },
        Sequence sequence => CompileSequence(sequence, next, place),
        Choice choice => CompileChoice(choice, next, place),
        Repeat repeat => CompileRepeat(repeat, next, place),
        Capture capture when !_parser.HasReferences => Compile(capture.Body, next, place),
        Capture capture => CompileGroup(capture, new(PatternCode.Capture, node, next) { Register = 2 * capture.Group }, place),
        Balance { Own: var own, Other: var other } =>
            CompileGroup(own, new(PatternCode.Balance, node, next) { Register = 2 * own.Group, OtherRegister = RegisterOf(other) }, place),
        Condition condition => CompileCondition(condition, next, place),
        Reference reference =>
            new(PatternCode.Reference, node, next) { Register = RegisterOf(reference.Group), Direction = place.Direction },
        Look look => new(PatternCode.Look, node, next) { Other = Compile(look.Body, Done, new(look.IsBehind ? -1 : 1, Counts: null)) },
        Atomic atomic => new(PatternCode.Atomic, node, next) { Other = Compile(atomic.Body, Done, place with { Counts = null }) },
        _ => new(PatternCode.Anchor, node, next),
    };

    /// <summary>Each step needs its successor, so the part that is matched last is compiled first.</summary>
    private PatternStep CompileSequence(Sequence sequence, PatternStep next, Place place)
    {
        IEnumerable<PatternNode> lastFirst = place.Direction > 0 ? Enumerable.Reverse(sequence.Parts) : sequence.Parts;
        foreach (PatternNode part in lastFirst) next = Compile(part, next, place);
        return next;
    }

    private PatternStep CompileChoice(Choice choice, PatternStep next, Place place)
    {
        PatternStep laterChoices = Compile(choice.Parts[^1], next, place);
        for (int i = choice.Parts.Count - 2; i >= 0; i--)
        {
            PatternStep first = Compile(choice.Parts[i], next, place);
            laterChoices = new(PatternCode.Fork, choice, first) { Other = laterChoices, Rows = AllocateRows(place) };
        }

        return laterChoices;
    }

    private int RegisterOf(string group) =>
        _parser.Groups.TryGetValue(group, out int number) ? 2 * number : throw new ArgumentException("A reference names no group.");

    private PatternStep CompileGroup(Capture group, PatternStep end, Place place) => Mark(end.Register, Compile(group.Body, end, place));

    private PatternStep CompileCondition(Condition condition, PatternStep next, Place place)
    {
        string? group = condition.Name is { } name && (_parser.Groups.ContainsKey(name) || char.IsAsciiDigit(name[0])) ? name : null;
        return new(PatternCode.Condition, condition, Compile(condition.Yes, next, place))
        {
            Other = Compile(condition.No, next, place),
            Register = group is null ? 0 : RegisterOf(group),
            Test = group is null ? Compile(condition.Test, Done, place with { Counts = null }) : null,
        };
    }

    private PatternStep CompileRepeat(Repeat repeat, PatternStep next, Place place)
    {
        if (!repeat.IsLazy && AsCharacter(repeat.Body) is { } accepts)
            return new(PatternCode.Run, repeat, next) { Accepts = accepts, Direction = place.Direction, Rows = AllocateRows(place) };
        // ?, * and + need only a fork and no count, unless an empty body could loop forever.
        bool isOptional = repeat is { Min: 0, Max: 1 };
        bool isEndless = repeat is { Min: <= 1, Max: Unbounded };
        if (isOptional || (isEndless && !repeat.Body.MayBeEmpty))
        {
            PatternStep fork = new(PatternCode.Fork, repeat, null) { Rows = AllocateRows(place) };
            PatternStep body = Compile(repeat.Body, isOptional ? next : fork, place);
            fork.Next = repeat.IsLazy ? next : body;
            fork.Other = repeat.IsLazy ? body : next;
            return repeat.Min == 0 ? fork : body;
        }

        int countRegister = Registers;
        Registers += 2;
        PatternStep loop = new(PatternCode.Loop, repeat, next) { Register = countRegister };
        PatternStep end = new(PatternCode.EndPass, repeat, loop) { Register = countRegister };
        // Without a maximum, the count matters only until it reaches the minimum.
        PatternStep pass =
            Compile(repeat.Body, end, place.Inside(new(countRegister, repeat.Max == Unbounded ? repeat.Min : repeat.Max)));
        loop.Other = repeat.Body.MayBeEmpty ? Mark(countRegister + 1, pass) : pass;
        return new(PatternCode.StartCount, repeat, loop) { Register = countRegister, Rows = AllocateRows(place) };
    }

    /// <summary>
    /// The test for a node that matches exactly one character; null for other nodes. With it, (.|\n)* becomes a <see
    /// cref="PatternCode.Run"/>, which needs no backtracking frame for each character.
    /// </summary>
    private Func<int, bool>? AsCharacter(PatternNode node) => node switch
    {
        Character character => character.Accepts,
        Capture capture when !_parser.HasReferences => AsCharacter(capture.Body),
        Choice { Parts: { Count: <= MaxMergedChoices } parts } when parts.TrueForAll(part => part is Character) =>
            parts.Select(part => ((Character)part).Accepts).Aggregate((test, other) => code => test(code) || other(code)),
        _ => null,
    };

    private static PatternStep Mark(int register, PatternStep next) => new(PatternCode.Mark, null, next) { Register = register };

    private (int, PatternCount[])? AllocateRows(Place place)
    {
        if (place.Counts is null) return null;
        Rows += place.Rows;
        return (Rows - place.Rows, place.Counts);
    }

    /// <summary>The surroundings of a node: the direction of reading, and the counted loops around it.</summary>
    /// <remarks>
    /// <c>Counts</c> is null where the table of tried positions is not used. <c>Rows</c> is how many rows a step needs here.
    /// </remarks>
    private readonly record struct Place(int Direction, PatternCount[]? Counts, int Rows = 1)
    {
        public Place Inside(PatternCount loop)
        {
            if (Counts is null || loop.Values <= 1) return this;
            return loop.Values > MaxRowsOfStep / Rows ? this with { Counts = null } : new(Direction, [.. Counts, loop], Rows * loop.Values);
        }
    }
}
