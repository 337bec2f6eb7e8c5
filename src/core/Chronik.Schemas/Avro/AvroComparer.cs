namespace Chronik.Schemas;

/// <summary>Applies Avro's rules of schema resolution. As in Java's library, namespaces and logical types do not count.</summary>
/// <remarks>
/// A check has the form <c>fits || Report(...)</c>, and Report returns false. Count and <c>&amp;</c> take the place of All and
/// <c>&amp;&amp;</c> where the comparison must go on after the first problem, to report the others.
/// </remarks>
internal sealed class AvroComparer(Comparison comparison)
{
    private readonly Dictionary<(AvroType Reader, AvroType Writer, bool IsAttempt), bool> _verdicts = [];
    private readonly Dictionary<AvroUnion, ILookup<string, AvroType>> _branchesByName = [];
    private readonly List<Incompatibility> _problems = [];
    private readonly List<string> _path = [];
    private readonly AvroDefaults _defaults = new();
    private int _steps;

    /// <summary>Above 0 while a branch of a union is tried. The branch's problems are not reported, since another branch may fit.</summary>
    private int _openAttempts;

    private bool IsReporting => _openAttempts == 0 && _problems.Count < SchemaLimits.Problems;

    public static List<Incompatibility> Compare(AvroType reader, AvroType writer, Comparison comparison)
    {
        AvroComparer comparer = new(comparison);
        comparer.CanReadAt((comparison.IsReaderNew ? reader : writer).SimpleName, reader, writer);
        return comparer._problems;
    }

    private static bool IsPromotion(AvroKind reader, AvroKind writer) => (writer, reader)
        is (AvroKind.Int, AvroKind.Long)
        or (AvroKind.Int or AvroKind.Long, AvroKind.Float)
        or (AvroKind.Int or AvroKind.Long or AvroKind.Float, AvroKind.Double)
        or (AvroKind.String, AvroKind.Bytes)
        or (AvroKind.Bytes, AvroKind.String);

    private static IEnumerable<string> NamesOf(AvroType branch) =>
        branch.Attributes.Aliases.Append(branch.IsNamed ? branch.SimpleName : "");

    private bool CanReadAt(string step, AvroType reader, AvroType writer)
    {
        if (_path.Count > SchemaLimits.Depth) throw new SchemaException(AvroText.TooDeep("The comparison of the schemas"));
        _path.Add(step);
        bool fits = CanRead(reader, writer);
        _path.RemoveAt(_path.Count - 1);
        return fits;
    }

    private bool CanRead(AvroType reader, AvroType writer)
    {
        if (_problems.Count >= SchemaLimits.Problems) return false;
        Spend(1);
        if (reader == writer) return true;
        if (writer is AvroUnion written) return written.Branches.Values.Count(branch => !CanRead(reader, branch)) == 0;
        if (reader is AvroUnion union) return HasBranch(union, writer);
        if (reader.Kind != writer.Kind)
            return IsPromotion(reader.Kind, writer.Kind) || ReportMismatch("TYPE_MISMATCH", reader, writer);
        if (reader is AvroCollection collection) return CanReadAt("[]", collection.Items, ((AvroCollection)writer).Items);
        if (!reader.IsNamed) return true;

        // A pair counts as fitting while it is being compared, which ends cycles.
        (AvroType, AvroType, bool) pair = (reader, writer, _openAttempts > 0);
        if (_verdicts.TryAdd(pair, true)) _verdicts[pair] = NameFits(reader, writer) & ContentFits(reader, writer);
        return _verdicts[pair];
    }

    private bool ContentFits(AvroType reader, AvroType writer) => reader switch
    {
        AvroRecord record => record.Fields.Values.Count(field => !CanFillField(field, (AvroRecord)writer)) == 0,
        AvroEnum enumeration => HasSymbols(enumeration, (AvroEnum)writer),
        _ => reader.Size == writer.Size || Report(
            "FIXED_SIZE_MISMATCH",
            $"The size is {reader.Size} in {comparison.Reader}, but {writer.Size} in {comparison.Writer}.",
            "Keep the old size, and add another field for the new one."),
    };

    private bool HasBranch(AvroUnion reader, AvroType writer)
    {
        AvroType[] candidates = Candidates(reader, writer);
        if (candidates is [AvroType only]) return CanRead(only, writer);
        _openAttempts++;
        bool fits = candidates.Any(branch => CanRead(branch, writer));
        _openAttempts--;
        return fits || ReportMismatch("MISSING_UNION_BRANCH", reader, writer);
    }

    /// <summary>Finds branches by name, so that large unions cost linear time. Those without a name are filed under "".</summary>
    private AvroType[] Candidates(AvroUnion reader, AvroType writer)
    {
        if (!_branchesByName.TryGetValue(reader, out ILookup<string, AvroType>? byName))
        {
            Spend(reader.Branches.Values.Sum(branch => branch.Attributes.Aliases.Length));
            byName = reader.Branches.Values
                .SelectMany(NamesOf, (branch, name) => (Name: name, Branch: branch))
                .ToLookup(entry => entry.Name, entry => entry.Branch);
            _branchesByName[reader] = byName;
        }

        AvroType[] found = [.. writer.IsNamed ? byName[writer.SimpleName].Union(byName[writer.Name]) : byName[""]];
        Spend(found.Length);
        return [.. found.Where(branch => branch.Kind == writer.Kind || IsPromotion(branch.Kind, writer.Kind))];
    }

    private bool NameFits(AvroType reader, AvroType writer)
    {
        Spend(reader.Attributes.Aliases.Length);
        return reader.SimpleName == writer.SimpleName || reader.Attributes.Aliases.Contains(writer.Name) || Report(
            "NAME_MISMATCH",
            $"The type is named {reader.Name} in {comparison.Reader}, but {writer.Name} in {comparison.Writer}.",
            comparison.IsReaderNew ? $"Keep the old name, or add \"{writer.Name}\" to the type's aliases." : "Keep the old name.");
    }

    private bool CanFillField(AvroField field, AvroRecord writer)
    {
        Spend(1 + field.Attributes.Aliases.Length);
        string[] sources = [.. field.Attributes.Aliases.Prepend(field.Name).Where(writer.Fields.ContainsKey)];
        string step = $".{field.Name}";
        return sources switch
        {
            [string source] => CanReadAt(step, field.Type, writer.Fields[source].Type),
            [] => _defaults.IsUsable(field) || Report(
                "READER_FIELD_MISSING_DEFAULT_VALUE",
                $"The field has no {(field.Default is null ? "default" : "default of its type")} in {comparison.Reader}, "
                + $"and is missing in {comparison.Writer}.",
                comparison.IsReaderNew
                    ? "Give it a default or, if it was renamed, its old name as an alias."
                    : "Keep the field: only fields with a default can be removed.",
                step),
            _ => Report(
                "NAME_MISMATCH",
                $"The field's name and aliases match more than once in {comparison.Writer}: {AvroText.List(sources)}.",
                comparison.IsReaderNew ? "Remove an alias." : "Keep only one of these fields.",
                step),
        };
    }

    private bool HasSymbols(AvroEnum reader, AvroEnum writer)
    {
        if (reader.Default is not null) return true;
        Spend(writer.Symbols.Length);
        string[] missing = [.. writer.Symbols.Where(symbol => reader.IndexOf(symbol) < 0)];
        return missing is [] || Report(
            "MISSING_ENUM_SYMBOLS",
            $"The {reader} has no default in {comparison.Reader}, and lacks these symbols: {AvroText.List(missing)}.",
            comparison.IsReaderNew ? "Keep them, or give the enum a default." : "First register a version that gives the enum a default.");
    }

    private bool ReportMismatch(string rule, AvroType reader, AvroType writer) => IsReporting && Report(
        rule,
        $"The type {reader} of {comparison.Reader} cannot read {writer} of {comparison.Writer}.",
        comparison.IsReaderNew ? $"Keep {writer}, alone or in a union." : "Keep the old type, and add another field for the new one.");

    /// <summary>Returns false, as the verdict.</summary>
    private bool Report(string rule, string problem, string advice, string step = "")
    {
        if (IsReporting) _problems.Add(new Incompatibility(rule, string.Concat(_path) + step, problem, advice));
        return false;
    }

    /// <summary>Counts work, and throws at the limit. Also lets the caller pause or cancel the comparison.</summary>
    private void Spend(int steps)
    {
        PausePoint.Pass();
        _steps += steps;
        if (_steps > SchemaLimits.ComparisonSteps)
            throw new SchemaException($"The comparison of the schemas exceeds the limit of {SchemaLimits.ComparisonSteps:N0} steps.");
    }
}
