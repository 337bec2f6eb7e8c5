using System.Collections;
using static Chronik.Schemas.PatternNode;

namespace Chronik.Schemas;

/// <summary>Matches patterns by backtracking, within a budget. .NET's engines can be stopped only by a clock. Not thread-safe.</summary>
/// <remarks>When a match gets long, the matcher notes which step it has tried at which position. Most patterns then stay linear.</remarks>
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
        for (int start = 0; Match(program.First, start) < 0; Read(ref start, 1))
        {
            if (start == text.Length || program.First.Node is Anchor { Kind: 'A' }) return false;
        }

        return true;
    }

    /// <summary>Returns where the first match ends, or -1.</summary>
    private int Match(PatternStep? step, int at)
    {
        int floor = _stack.Count;
        while (step is { Code: not PatternCode.Done })
        {
            Count();
            step = Execute(step, ref at) ?? Backtrack(floor, ref at);
        }

        // The other ways through this part are given up. The registers must still be restored if a later part fails.
        int kept = floor;
        for (int i = floor; i < _stack.Count; i++)
            if (_stack[i].Step is null) _stack[kept++] = _stack[i];
        _stack.RemoveRange(kept, _stack.Count - kept);
        return step is null ? -1 : at;
    }

    /// <summary>Returns the next step; null if this one fails.</summary>
    private PatternStep? Execute(PatternStep step, ref int at) => step.Code switch
    {
        PatternCode.Character => Take(step, ref at) ? step.Next : null,
        PatternCode.Run => Run(step, (Repeat)step.Node!, ref at),
        _ when WasTried(step, at) => null,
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

    private bool ConditionHolds(PatternStep step, int at) =>
        step.Test is null ? _registers[step.Register + 1] >= 0 : Match(step.Test, at) >= 0;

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

    private PatternStep? Backtrack(int floor, ref int at)
    {
        while (_stack.Count > floor)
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

    private PatternStep? Run(PatternStep step, Repeat repeat, ref int at)
    {
        for (int i = 0; i < repeat.Min; i++, Count())
            if (!Take(step, ref at)) return null;
        if (WasTried(step, at)) return null;
        int shortest = at;
        for (int i = repeat.Min, next = at; i < repeat.Max && Take(step, ref next); i++, Count())
        {
            if (repeat.Max == Unbounded && WasTried(step, next)) break;
            at = next;
        }

        PushShorterRun(step.Next, at, shortest);
        return step.Next;
    }

    private void PushShorterRun(PatternStep? step, int at, int shortest)
    {
        if (at == shortest) return;
        Read(ref at, Math.Sign(shortest - at));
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
        int passes = _registers[step.Register] + 1;
        return _registers[step.Register + 1] == at && passes >= repeat.Min ? step.Next!.Next : Store(step, passes);
    }

    private PatternStep? Fork(PatternStep? first, PatternStep? second, int at)
    {
        if (MayStart(second!, at)) Push(new Frame(second, at, at));
        return first;
    }

    /// <summary>A loop over a long text would otherwise keep a way out for each character.</summary>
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
        _captures.Add(new Captured(start, end, Previous: _registers[step.Register + 1]));
        Set(NewestCapture, index);
        Set(step.Register + 1, index);
        return step.Next;
    }

    private PatternStep? Balance(PatternStep step, int at)
    {
        if (_registers[step.OtherRegister + 1] < 0) return null;
        Captured other = _captures[_registers[step.OtherRegister + 1]];
        Set(step.OtherRegister + 1, other.Previous);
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

    private bool WasTried(PatternStep step, int at)
    {
        // The table is made only when the match has already cost more than the table will.
        if (_triedBits > MaxTriedBits || _operations < 64 + (2L * _text.Length) + (_triedBits / 256)) return false;
        if (step.Rows is not (int first, PatternCount[] counts)) return false;
        int row = 0;
        foreach ((int register, int values) in counts) row = (row * values) + Math.Min(_registers[register], values - 1);
        _tried ??= new BitArray((int)_triedBits);
        int bit = ((first + row) * (_text.Length + 1)) + at;
        bool wasTried = _tried[bit];
        _tried[bit] = true;
        return wasTried;
    }

    private bool Take(PatternStep step, ref int at) =>
        at != (step.Direction > 0 ? _text.Length : 0) && step.Accepts!(Read(ref at, step.Direction));

    private int Read(ref int at, int direction)
    {
        int first = direction > 0 ? at : at - 2;
        bool isPair = first >= 0 && char.IsSurrogatePair(_text, first);
        at += isPair ? 2 * direction : direction;
        return isPair ? char.ConvertToUtf32(_text, first) : _text[direction > 0 ? first : at];
    }

    /// <summary>As in JavaScript, a group that has not matched is empty.</summary>
    private bool TakeGroup(PatternStep step, ref int at)
    {
        if (_registers[step.Register + 1] < 0) return true;
        Captured last = _captures[_registers[step.Register + 1]];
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
        _ => (IsInWord(at - 1) != IsInWord(at)) == (anchor == 'b'),
    };

    private bool IsInWord(int at) => (uint)at < _text.Length && (char.IsLetterOrDigit(_text[at]) || _text[at] == '_');

    private void Count()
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
