using Chronik.Server.Configuration;

namespace Chronik.Server.Tests;

/// <summary>The folder of a broker's data.</summary>
public sealed class DataFolderTests
{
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

    private static ChronikOptions OptionsOf(string data) => ChronikOptions.Load(("chronik.data", data));
}
