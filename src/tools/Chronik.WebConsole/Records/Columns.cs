using System.Text.RegularExpressions;
using Chronik.Admin;
using Chronik.Client;

namespace Chronik.WebConsole;

/// <summary>Decides which fields the results of a search show as columns.</summary>
internal static partial class Columns
{
    public const int ChosenMax = 8;

    private const int OfFilterMax = 4;

    /// <summary>The first fields of the filter, then the chosen ones.</summary>
    /// <param name="chosen">Fields with commas between them.</param>
    /// <exception cref="ClientException">A name is not that of a field.</exception>
    public static RecordField[] Of(FilterCondition filter, string chosen)
    {
        string[] names = [.. Name.Matches(chosen).Select(name => name.Value.Trim()).Where(name => name.Length > 0)];
        if (names.Length > ChosenMax) throw ApiException.BadRequest($"columns: at most {ChosenMax} fields, not {names.Length}");
        IEnumerable<RecordField> named = filter.Terms(isNegated: null).Select(term => term.Field).OfType<RecordField>();
        IEnumerable<RecordField> ofFilter = named.DistinctBy(field => field.Id).Take(OfFilterMax);
        return [.. ofFilter.UnionBy(names.Select(RecordField.Parse), field => field.Id)];
    }

    /// <summary>A name in quotes may have commas.</summary>
    [GeneratedRegex("""("[^"]*"|[^,])+""")]
    private static partial Regex Name { get; }
}
