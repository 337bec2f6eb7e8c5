using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>The folder of a broker's data, and warnings about forgotten ones.</summary>
public sealed class DataFolderTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("chronik-folders-").FullName;
    private readonly string _name = $"data-{Guid.NewGuid():N}";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_relative_folder_starts_at_the_current_one_and_a_tilde_at_home()
    {
        string home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        Assert.Equal(Path.Combine(Environment.CurrentDirectory, "x"), OptionsOf("./x").Storage.DataDirectory);
        Assert.Equal(Path.Combine(home, "x", "y"), OptionsOf("~/x/y").Storage.DataDirectory);
        Assert.Equal(home, OptionsOf("~").Storage.DataDirectory);
        ChronikStartException refused = Assert.Throws<ChronikStartException>(() => OptionsOf("~bob/x"));
        Assert.Contains("chronik.data = ~bob/x: ~ is the home of the user", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Data_of_an_earlier_dotnet_run_is_named_before_an_empty_folder_is_used()
    {
        string program = Path.Combine(_folder, "src", "bin", "Release");
        string former = Path.Combine(_folder, "src", _name);
        Directory.CreateDirectory(program);
        ChronikOptions options = OptionsOf($"./{_name}");
        DataFolder.RefuseToLeaveBehind(options, program);
        File.WriteAllText(Path.Combine(_folder, "src", "Chronik.Server.csproj"), "");
        Directory.CreateDirectory(former);
        DataFolder.RefuseToLeaveBehind(options, program);

        File.WriteAllText(Path.Combine(former, "chronik.properties"), "");
        string message = Assert.Throws<ChronikStartException>(() => DataFolder.RefuseToLeaveBehind(options, program)).Message;
        Assert.Contains($"an earlier version left data in {former}", message, StringComparison.Ordinal);
        Assert.Contains($"mv '{former}'/* '{options.Storage.DataDirectory}'", message, StringComparison.Ordinal);
        Assert.Contains($"--data '{former}'", message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', message);

        // Each suggested solution works.
        DataFolder.RefuseToLeaveBehind(OptionsOf(former), program);
        DataFolder.RefuseToLeaveBehind(OptionsOf(options.Storage.DataDirectory), program);
        Directory.CreateDirectory(options.Storage.DataDirectory);
        try
        {
            File.Move(Path.Combine(former, "chronik.properties"), Path.Combine(options.Storage.DataDirectory, "chronik.properties"));
            DataFolder.RefuseToLeaveBehind(options, program);
        }
        finally
        {
            Directory.Delete(options.Storage.DataDirectory, recursive: true);
        }
    }

    [Fact]
    public void Data_in_a_folder_named_tilde_is_reported()
    {
        string literal = Path.GetFullPath($"~/{_name}");
        Directory.CreateDirectory(literal);
        try
        {
            File.WriteAllText(Path.Combine(literal, "chronik.properties"), "");
            ChronikStartException refused =
                Assert.Throws<ChronikStartException>(() => DataFolder.RefuseToLeaveBehind(OptionsOf($"~/{_name}"), _folder));
            Assert.Contains(literal, refused.Message, StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(Path.GetFullPath("~"), recursive: true);
        }
    }

    private static ChronikOptions OptionsOf(string data) => ChronikOptions.Load(("chronik.data", data));
}
