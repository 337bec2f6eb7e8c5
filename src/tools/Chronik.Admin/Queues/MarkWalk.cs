namespace Chronik.Admin;

/// <summary>
/// Marks dead letters as handled while a partition is read in order. A letter without a mark is open. A mark is a range of offsets. It
/// holds either for the letters of one group, or for all letters: such common ranges are in <c>marks.HandledOffsets</c>.
/// </summary>
/// <remarks>
/// The marks are stored in a text of limited size, so each range reaches back as far as it can. If a group has an open letter at offset 3,
/// and its next letter at 9 is handled, the group's range covers 4 to 9. The caller must therefore show every open letter to <c>Pass</c>.
/// Always: _start &lt;= each value of _afterOpenByGroup &lt;= _afterAnyOpen &lt;= the next letter's offset.
/// </remarks>
internal sealed class MarkWalk(PartitionMarks marks, long start)
{
    private const int MarkChars = 50; // The most characters that a mark adds to the text: a new group with one range.
    private const int SpareChars = 64; // Kept free, because the numbers of existing ranges get more digits.
    private const int LongRun = 1_000; // So many handled letters in a row are worth a range that readers skip.
    private const int GroupsMax = 10_000;

    private readonly Dictionary<string, long> _afterOpenByGroup = []; // By a group's key: the offset after its last open letter.
    private long _start = start; // Where the range of a group begins that is not in _afterOpenByGroup.
    private long _afterAnyOpen = start; // The offset after the last open letter of any group.
    private long _handledInRow;

    public bool HasRoomFor(int letters) => marks.Pack().Length + (letters * MarkChars) + SpareChars <= PartitionMarks.TextMax;

    /// <summary>For the next letter of the walk. There is always room for a mark that only widens a range.</summary>
    public bool HasRoomFor(DeadLetter next) => WidensCommonRange(next) || WidensGroupRange(next) || HasRoomFor(1);

    /// <summary>Moves past the next letter: marks it, or remembers that it stays open.</summary>
    /// <param name="isHandled">True to mark the letter. An existing mark always stays.</param>
    public void Pass(DeadLetter letter, bool isHandled)
    {
        long next = letter.Offset + 1;
        if (isHandled || marks.IsMarked(letter))
        {
            bool widensCommonRange = WidensCommonRange(letter);
            if (!widensCommonRange) _handledInRow++;
            bool isForAllGroups = widensCommonRange || (_handledInRow == LongRun && HasRoomFor(1));
            if (isForAllGroups) marks.HandledOffsets.Add(_afterAnyOpen, next);
            if (!isForAllGroups || WidensGroupRange(letter)) marks.AddForGroup(letter, StartOf(letter));
            return;
        }

        _afterOpenByGroup[marks.KeyOf(letter)] = next;
        _afterAnyOpen = next;
        _handledInRow = 0;
        if (_afterOpenByGroup.Count < GroupsMax) return;

        // Bounds the memory. Later ranges begin after this letter, so they cannot cover a forgotten open letter.
        _afterOpenByGroup.Clear();
        _start = next;
    }

    // A range from offset 0 counts as widened even if it is new: there is only one such range.
    private bool WidensCommonRange(DeadLetter letter) =>
        _afterAnyOpen == 0 || marks.HandledOffsets.Touches(_afterAnyOpen, letter.Offset + 1);

    private bool WidensGroupRange(DeadLetter letter) => marks.OfGroup(letter)?.Touches(StartOf(letter), letter.Offset + 1) == true;

    private long StartOf(DeadLetter letter) => _afterOpenByGroup.GetValueOrDefault(marks.KeyOf(letter), _start);
}
