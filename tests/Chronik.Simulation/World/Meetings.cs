using System.Text;

namespace Chronik.Simulation.World;

/// <summary>Counts the runs in which each pair of features has met.</summary>
internal sealed class Meetings
{
    private static readonly Feature[] All = Enum.GetValues<Feature>();

    private readonly int[,] _runs = new int[All.Length, All.Length];

    public IEnumerable<(Feature, Feature)> Missing =>
        from one in All
        from other in All
        where one < other && (other < Feature.Rewrites || one == Feature.Store) && _runs[(int)one, (int)other] == 0
        where other is not (Feature.LocalParts or >= Feature.Undo) // Few seeds have them; each has its own test.
        select (one, other);

    public void Add(IReadOnlySet<Feature> used)
    {
        foreach (Feature one in used)
            foreach (Feature other in used) _runs[(int)one, (int)other]++;
    }

    public override string ToString()
    {
        int width = Math.Max(3, $"{_runs.Cast<int>().Max()}".Length + 1);
        StringBuilder table = new("seeds in which two features met; a row ends with all seeds of its feature\n");
        foreach (Feature row in All)
            table.AppendLine(Line($"{(int)row + 1,2} {row}", All.Where(one => one <= row).Select(one => _runs[(int)row, (int)one])));
        return table.Append(Line("", All.Select(column => (int)column + 1))).ToString();

        string Line(string title, IEnumerable<int> cells) => $"{title,-19}{string.Concat(cells.Select(cell => $"{cell}".PadLeft(width)))}";
    }
}
