namespace Chronik.Clients;

/// <summary>
/// Marks dead letters as handled while a partition is read in order. A mark is a range of offsets. It begins after the last open letter
/// of the same group, so that few ranges are needed. The caller must therefore pass every open letter from the start on.
/// </summary>
/// <remarks>The offsets are ordered: _start &lt;= each value of _afterOpen &lt;= _afterAnyOpen &lt;= the next letter's offset.</remarks>
internal sealed class MarkWalk(PartitionMarks marks, long start)
{
    private const int MarkChars = 50; // The most for a new group with one range.
    private const int SpareChars = 64; // The numbers of existing ranges get more digits.
    private const int LongRun = 1_000; // So many handled letters in a row are worth a range that readers skip.
    private const int GroupsMax = 10_000;

    private readonly Dictionary<string, long> _afterOpen = []; // By a group's key: the offset after its last open letter.
    private long _start = start;
    private long _afterAnyOpen = start;
    private long _handledInRow;

    public bool HasRoomFor(int letters) => marks.Pack().Length + (letters * MarkChars) + SpareChars <= PartitionMarks.TextMax;

    /// <summary>For the next letter of the walk. There is always room for a mark that only widens a range.</summary>
    public bool HasRoomFor(DeadLetter next) => WidensAll(next) || WidensGroup(next) || HasRoomFor(1);

    /// <param name="isHandled">True to mark the letter. An existing mark always stays.</param>
    public void Pass(DeadLetter letter, bool isHandled)
    {
        long next = letter.Offset + 1;
        if (isHandled || marks.Has(letter))
        {
            bool widensAll = WidensAll(letter);
            if (!widensAll) _handledInRow++;
            bool isForAllGroups = widensAll || (_handledInRow == LongRun && HasRoomFor(1));
            if (isForAllGroups) marks.All.Add(_afterAnyOpen, next);
            if (!isForAllGroups || WidensGroup(letter)) marks.AddForGroup(letter, StartOf(letter));
            return;
        }

        _afterOpen[marks.KeyOf(letter)] = next;
        _afterAnyOpen = next;
        _handledInRow = 0;
        if (_afterOpen.Count < GroupsMax) return;
        _afterOpen.Clear();
        _start = next;
    }

    private bool WidensAll(DeadLetter letter) => _afterAnyOpen == 0 || marks.All.Touches(_afterAnyOpen, letter.Offset + 1);

    private bool WidensGroup(DeadLetter letter) => marks.OfGroup(letter)?.Touches(StartOf(letter), letter.Offset + 1) == true;

    private long StartOf(DeadLetter letter) => _afterOpen.GetValueOrDefault(marks.KeyOf(letter), _start);
}
