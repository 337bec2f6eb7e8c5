namespace Chronik.Clients;

/// <summary>
/// Marks letters while a run reads a partition. Each mark reaches back to the last open letter of its group, which keeps the ranges few.
/// So the walk must pass every open letter from its start on, in order.
/// </summary>
internal sealed class MarkWalk(PartitionMarks marks, long start)
{
    private const int MarkChars = 50; // The most for a new group with one range.
    private const int SpareChars = 64; // The numbers of existing ranges get more digits.
    private const int LongRun = 1_000; // So many handled letters in a row are worth a range that readers skip.
    private const int GroupsMax = 10_000;

    private readonly Dictionary<string, long> _afterOpen = []; // By the key of a group.
    private long _start = start;
    private long _afterAnyOpen = start;
    private long _run;

    public bool HasRoomFor(int letters) => marks.Pack().Length + (letters * MarkChars) + SpareChars <= PartitionMarks.TextMax;

    /// <summary>For the next letter of the walk. There is always room for a mark that only widens a range.</summary>
    public bool HasRoomFor(DeadLetter next) => WidensAll(next) || WidensGroup(next) || HasRoomFor(1);

    /// <param name="isHandled">True to mark the letter. An existing mark always stays.</param>
    public void Pass(DeadLetter letter, bool isHandled)
    {
        long next = letter.Offset + 1;
        if (isHandled || marks.Has(letter))
        {
            bool isForAll = WidensAll(letter) || (++_run == LongRun && HasRoomFor(1));
            if (isForAll) marks.All.Add(_afterAnyOpen, next);
            if (!isForAll || WidensGroup(letter)) marks.AddForGroup(letter, StartOf(letter));
            return;
        }

        (_afterOpen[marks.KeyOf(letter)], _afterAnyOpen, _run) = (next, next, 0);
        if (_afterOpen.Count < GroupsMax) return;
        _afterOpen.Clear();
        _start = next;
    }

    private bool WidensAll(DeadLetter letter) => _afterAnyOpen == 0 || marks.All.Touches(_afterAnyOpen, letter.Offset + 1);

    private bool WidensGroup(DeadLetter letter) => marks.OfGroup(letter)?.Touches(StartOf(letter), letter.Offset + 1) == true;

    private long StartOf(DeadLetter letter) => _afterOpen.GetValueOrDefault(marks.KeyOf(letter), _start);
}
