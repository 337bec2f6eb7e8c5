using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;

namespace Chronik.Architecture.Tests;

/// <summary>Finds references from a folder of a project to one below it in a list. The compiler says which type a name means.</summary>
internal static class FolderOrder
{
    private static readonly MetadataReference[] Libraries =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Select(library => MetadataReference.CreateFromFile(library)),
    ];

    /// <summary>Each use of a type that is declared only in folders below the file's own. Files outside all folders come last.</summary>
    /// <param name="order">The folders, the one that the others may use first. A subfolder may have a later place.</param>
    /// <param name="files">Paths relative to the project, and their text.</param>
    public static IReadOnlyList<string> Violations(IReadOnlyList<string> order, IEnumerable<(string Path, string Text)> files)
    {
        CSharpCompilation project = CSharpCompilation.Create(
            "project", files.Select(file => CSharpSyntaxTree.ParseText(file.Text, path: file.Path)), Libraries);
        ILookup<string, int> placesOfType = project.SyntaxTrees.SelectMany(file => file.GetRoot().DescendantNodes())
            .Select(node => (node as BaseTypeDeclarationSyntax)?.Identifier ?? (node as DelegateDeclarationSyntax)?.Identifier)
            .OfType<SyntaxToken>().ToLookup(name => name.ValueText, name => PlaceOf(order, name.SyntaxTree!.FilePath));
        SortedSet<string> wrong = new(StringComparer.Ordinal);
        foreach (SyntaxTree file in project.SyntaxTrees)
        {
            int place = PlaceOf(order, file.FilePath);
            if (place < 0) wrong.Add($"{file.FilePath}: this test does not know the folder");
            SemanticModel model = project.GetSemanticModel(file);
            foreach (SimpleNameSyntax name in file.GetRoot().DescendantNodes().OfType<SimpleNameSyntax>())
            {
                // Asking the compiler takes long, and only the name of a type below can be wrong.
                if (!placesOfType[name.Identifier.ValueText].Any(other => other > place)) continue;
                if (TypeOf(model.GetSymbolInfo(name).Symbol) is not { } type || type.DeclaringSyntaxReferences.IsEmpty) continue;
                IEnumerable<string> declarations = type.DeclaringSyntaxReferences.Select(one => one.SyntaxTree.FilePath);
                string declaredIn = declarations.MinBy(path => PlaceOf(order, path))!;
                if (PlaceOf(order, declaredIn) > place) wrong.Add($"{file.FilePath} -> {type.Name} in {declaredIn}");
            }
        }

        return [.. wrong];
    }

    /// <summary>The outermost type that a name stands for; null if it names something else, as a property.</summary>
    private static INamedTypeSymbol? TypeOf(ISymbol? symbol)
    {
        INamedTypeSymbol? type = symbol as INamedTypeSymbol ?? (symbol as IMethodSymbol)?.ContainingType; // A constructor's, in attributes.
        while (type?.ContainingType is { } outer) type = outer;
        return type?.OriginalDefinition;
    }

    private static int PlaceOf(IReadOnlyList<string> order, string path)
    {
        if (!path.Contains('/', StringComparison.Ordinal)) return order.Count;
        return order.ToList().FindLastIndex(folder => path.StartsWith($"{folder}/", StringComparison.Ordinal));
    }
}
