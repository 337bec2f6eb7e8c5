namespace Chronik.EndToEnd.Tests.StartPages;

/// <summary>What can be said about the steps without taking them. These tests run on every system.</summary>
public sealed class PageStepTests
{
    [Theory]
    [MemberData(nameof(StartPageTests.Pages), MemberType = typeof(StartPageTests))]
    public void Every_block_of_a_start_page_is_a_step(string page)
    {
        string text = StartPage.Read(page);
        Assert.Equal(text.Contains("```", StringComparison.Ordinal), StartPage.StepsOf(text).Length > 0);
    }

    [Theory]
    [InlineData("```bash\nchronik\n```\n")]
    [InlineData("```\nchronik\n```\n")]
    [InlineData("~~~sh\nchronik\n~~~\n")]
    [InlineData("Run:\n\n    chronik\n")]
    [InlineData("1. Run:\n\n   ```sh\n   chronik\n   ```\n")]
    [InlineData("Add this:\n\n```csharp\nreturn;\n```\n")]
    public void A_block_that_is_no_step_is_refused(string page) => Assert.Throws<FormatException>(() => StartPage.StepsOf(page));

    [Fact]
    public void The_readme_installs_with_commands_of_the_install_page()
    {
        string section = StartPage.Read("README.md").Split("\n## Install\n")[1].Split("\n## ")[0];
        PageStep[] page = StartPage.StepsOf(StartPage.Read("docs/start/install.md"));
        PageStep[] readme = StartPage.StepsOf(section);
        Assert.NotEmpty(readme);
        Assert.Equal(readme, page.Intersect(readme));
    }
}
