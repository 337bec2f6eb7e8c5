using System.Collections;
using static Chronik.Schemas.PatternNode;

namespace Chronik.Schemas;

/// <summary>Matches patterns by backtracking, within a budget. .NET's engines can be stopped only by a clock. Not thread-safe.</summary>
/// <remarks>
/// The matcher follows the steps of a compiled pattern; <c>at</c> is the position in the text. Registers hold the state, in pairs. A group
/// has its start position and the index of its last capture (-1 for none). A loop has its number of passes and the position at which the
/// current pass began. When a match gets costly, a table records which step was tried at which position, so that no attempt is repeated.
/// Most patterns then take linear time.
/// </remarks>
internal sealed class PatternMatcher(JsonSchemaBudget budget)
{
    private const int OperationsPerStep = 8;
    private const int MaxOpenChoices = 1 << 20;
    private const int MaxTriedBits = 1 << 26;

    /// <summary>The register with the index of the newest capture. Backtracking restores it, and so frees the later ones.</summary>
    private const int NewestCapture = 0;

    private readonly List<Frame> _stack = [];
    private readonly List<Captured> _captures = [];
    private int[] _registers = [];
    private string _text = "";
    private BitArray? _tried;
    private long _triedBits;
    private long _operations;

    public bool IsMatch(PatternProgram program, string text)
    {
        _text = text;
        _tried = null;
        _operations = 0;
        _triedBits = program.Rows * (text.Length + 1L);
        budget.SpendOnText(program.Registers);
        if (_registers.Length < program.Registers) _registers = new int[program.Registers];
        Array.Fill(_registers, -1, 0, program.Registers);
        _stack.Clear();
        // Tries each start position. A pattern that begins with \A can match only at the first.
        for (int start = 0; Match(program.First, start) < 0; ReadCodePoint(ref start, direction: 1))
        {
            if (start == text.Length || program.First.Node is Anchor { Kind: 'A' }) return false;
        }

        return true;
    }

    /// <summary>Returns where the first match ends, or -1.</summary>
    private int Match(PatternStep? step, int at)
    {
        int stackBase = _stack.Count;
        while (step is { Code: not PatternCode.Done })
        {
            CountOperation();
            step = Execute(step, ref at) ?? Backtrack(stackBase, ref at);
        }

        // Drops the untried choices of this call. Keeps the frames that restore registers, because the caller may still backtrack.
        int kept = stackBase;
        for (int i = stackBase; i < _stack.Count; i++)
            if (_stack[i].Step is null) _stack[kept++] = _stack[i];
        _stack.RemoveRange(kept, _stack.Count - kept);
        return step is null ? -1 : at;
    }

    /// <summary>Returns the next step; null if this one fails.</summary>
    private PatternStep? Execute(PatternStep step, ref int at) => step.Code switch
    {
        PatternCode.Character => Take(step, ref at) ? step.Next : null,
        PatternCode.Run => Run(step, (Repeat)step.Node!, ref at),
        _ when TestAndSetTried(step, at) => null,
        PatternCode.Fork => Fork(step.Next, step.Other, at),
        PatternCode.StartCount => Store(step, 0),
        PatternCode.Loop => Loop(step, (Repeat)step.Node!, at),
        PatternCode.EndPass => EndPass(step, (Repeat)step.Node!, at),
        PatternCode.Mark => Store(step, at),
        PatternCode.Capture => Capture(step, Math.Min(_registers[step.Register], at), Math.Max(_registers[step.Register], at)),
        PatternCode.Balance => Balance(step, at),
        PatternCode.Condition => ConditionHolds(step, at) ? step.Next : step.Other,
        PatternCode.Reference => TakeGroup(step, ref at) ? step.Next : null,
        PatternCode.Look => LookHolds(step, (Look)step.Node!, at) ? step.Next : null,
        PatternCode.Atomic => TakeAtomic(step, ref at) ? step.Next : null,
        _ => IsAt(((Anchor)step.Node!).Kind, at) ? step.Next : null,
    };

    private static int LastCaptureRegister(int groupRegister) => groupRegister + 1;

    private static int PassStartRegister(PatternStep loop) => loop.Register + 1;

    private bool ConditionHolds(PatternStep step, int at) =>
        step.Test is null ? _registers[LastCaptureRegister(step.Register)] >= 0 : Match(step.Test, at) >= 0;

    private bool LookHolds(PatternStep step, Look look, int at)
    {
        bool matches = Match(step.Other, at) >= 0;
        return matches != look.IsNegative;
    }

    private bool TakeAtomic(PatternStep step, ref int at)
    {
        at = Match(step.Other, at);
        return at >= 0;
    }

    private PatternStep? Backtrack(int stackBase, ref int at)
    {
        while (_stack.Count > stackBase)
        {
            (PatternStep? step, int first, int last) = _stack[^1];
            _stack.RemoveAt(_stack.Count - 1);
            if (step is null)
            {
                _registers[first] = last;
                continue;
            }

            at = first;
            PushShorterRun(step, first, last);
            return step;
        }

        return null;
    }

    /// <summary>Matches a run, such as a*, with as many characters as possible. Backtracking gives them back one by one.</summary>
    private PatternStep? Run(PatternStep step, Repeat repeat, ref int at)
    {
        for (int i = 0; i < repeat.Min; i++, CountOperation())
            if (!Take(step, ref at)) return null;
        if (TestAndSetTried(step, at)) return null;
        int shortest = at;
        for (int i = repeat.Min, next = at; i < repeat.Max && Take(step, ref next); i++, CountOperation())
        {
            if (repeat.Max == Unbounded && TestAndSetTried(step, next)) break;
            at = next;
        }

        PushShorterRun(step.Next, at, shortest);
        return step.Next;
    }

    private void PushShorterRun(PatternStep? step, int at, int shortest)
    {
        if (at == shortest) return;
        ReadCodePoint(ref at, Math.Sign(shortest - at));
        Push(new Frame(step, at, shortest));
    }

    private PatternStep? Loop(PatternStep step, Repeat repeat, int at)
    {
        if (_registers[step.Register] < repeat.Min) return step.Other;
        if (_registers[step.Register] == repeat.Max) return step.Next;
        return repeat.IsLazy ? Fork(step.Next, step.Other, at) : Fork(step.Other, step.Next, at);
    }

    /// <summary>An empty pass ends its loop once that has its minimum, because more of them would change nothing.</summary>
    private PatternStep? EndPass(PatternStep step, Repeat repeat, int at)
    {
        // step.Next is the loop's head, and the step after the head is the loop's exit.
        int passes = _registers[step.Register] + 1;
        return _registers[PassStartRegister(step)] == at && passes >= repeat.Min ? step.Next!.Next : Store(step, passes);
    }

    private PatternStep? Fork(PatternStep? first, PatternStep? second, int at)
    {
        if (MayStart(second!, at)) Push(new Frame(second, at, at));
        return first;
    }

    /// <summary>False if a step would fail at once. Without this test, a loop would push a useless frame for each character.</summary>
    private bool MayStart(PatternStep step, int at) =>
        step.Code == PatternCode.Character ? Take(step, ref at) : step.Node is not Anchor anchor || IsAt(anchor.Kind, at);

    private PatternStep? Store(PatternStep step, int value)
    {
        Set(step.Register, value);
        return step.Next;
    }

    private void Set(int register, int value)
    {
        Push(new Frame(null, register, _registers[register]));
        _registers[register] = value;
    }

    private PatternStep? Capture(PatternStep step, int start, int end)
    {
        int index = _registers[NewestCapture] + 1;
        _captures.RemoveRange(index, _captures.Count - index);
        _captures.Add(new Captured(start, end, Previous: _registers[LastCaptureRegister(step.Register)]));
        Set(NewestCapture, index);
        Set(LastCaptureRegister(step.Register), index);
        return step.Next;
    }

    /// <summary>.NET's balancing group: removes the other group's last capture, and captures the text between the two groups.</summary>
    private PatternStep? Balance(PatternStep step, int at)
    {
        if (_registers[LastCaptureRegister(step.OtherRegister)] < 0) return null;
        Captured other = _captures[_registers[LastCaptureRegister(step.OtherRegister)]];
        Set(LastCaptureRegister(step.OtherRegister), other.Previous);
        int firstEnd = Math.Min(other.End, Math.Max(_registers[step.Register], at));
        int lastStart = Math.Max(other.Start, Math.Min(_registers[step.Register], at));
        return Capture(step, Math.Min(firstEnd, lastStart), Math.Max(firstEnd, lastStart));
    }

    private void Push(Frame frame)
    {
        if (_stack.Count == MaxOpenChoices)
            throw new SchemaException($"A pattern exceeds the limit of {MaxOpenChoices:N0} open choices in one text. Simplify it.");
        _stack.Add(frame);
    }

    /// <summary>Marks a step as tried at a position. True if it was marked before; always false while the table is not in use.</summary>
    private bool TestAndSetTried(PatternStep step, int at)
    {
        // The table is made only when the match has cost more than a simple match and the table together. The estimate is 64 operations,
        // plus 2 per character, plus 1 per 256 bits of the table.
        if (_triedBits > MaxTriedBits || _operations < 64 + (2L * _text.Length) + (_triedBits / 256)) return false;
        if (step.Rows is not (int first, PatternCount[] counts)) return false;
        // A step has one row for each combination of the counts of the loops around it. A row has one bit for each position.
        int row = 0;
        foreach ((int register, int values) in counts) row = (row * values) + Math.Min(_registers[register], values - 1);
        _tried ??= new BitArray((int)_triedBits);
        int bit = ((first + row) * (_text.Length + 1)) + at;
        bool wasTried = _tried[bit];
        _tried[bit] = true;
        return wasTried;
    }

    private bool Take(PatternStep step, ref int at) =>
        at != (step.Direction > 0 ? _text.Length : 0) && step.Accepts!(ReadCodePoint(ref at, step.Direction));

    /// <summary>Moves over one code point, forward (1) or backward (-1), and returns it. A surrogate pair takes two positions.</summary>
    private int ReadCodePoint(ref int at, int direction)
    {
        int first = direction > 0 ? at : at - 2;
        bool isPair = first >= 0 && char.IsSurrogatePair(_text, first);
        at += isPair ? 2 * direction : direction;
        return isPair ? char.ConvertToUtf32(_text, first) : _text[direction > 0 ? first : at];
    }

    /// <summary>As in JavaScript, a group that has not matched is empty.</summary>
    private bool TakeGroup(PatternStep step, ref int at)
    {
        if (_registers[LastCaptureRegister(step.Register)] < 0) return true;
        Captured last = _captures[_registers[LastCaptureRegister(step.Register)]];
        ReadOnlySpan<char> group = _text.AsSpan(last.Start..last.End);
        budget.SpendOnText(group.Length);
        StringComparison cases = ((Reference)step.Node!).IgnoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        bool isThere = step.Direction > 0 ? _text.AsSpan(at).StartsWith(group, cases) : _text.AsSpan(0, at).EndsWith(group, cases);
        at += step.Direction * group.Length;
        return isThere;
    }

    private bool IsAt(char anchor, int at) => anchor switch
    {
        'A' or 'G' => at == 0,
        'z' => at == _text.Length,
        'Z' => _text.AsSpan(at) is "" or "\n",
        '^' => at == 0 || _text[at - 1] == '\n',
        '$' => at == _text.Length || _text[at] == '\n',
        _ => (IsInWord(at - 1) != IsInWord(at)) == (anchor == 'b'), // \b needs a word boundary, and \B forbids it.
    };

    private bool IsInWord(int at) => (uint)at < _text.Length && (char.IsLetterOrDigit(_text[at]) || _text[at] == '_');

    private void CountOperation()
    {
        if (++_operations % OperationsPerStep == 0) budget.Spend(1);
    }

    /// <summary>
    /// An entry of the backtracking stack: a step to try at each position from First to Last. Without a step, it restores the register
    /// First to the value Last.
    /// </summary>
    private readonly record struct Frame(PatternStep? Step, int First, int Last);

    /// <param name="Previous">The index of the group's capture before this one; -1 for none.</param>
    private readonly record struct Captured(int Start, int End, int Previous);
}
