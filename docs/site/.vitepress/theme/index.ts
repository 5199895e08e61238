import { dataSymbol, type Theme, useData } from "vitepress"
import DefaultTheme from "vitepress/theme"
import { computed, defineComponent, h, provide } from "vue"

/** On a page without a translation, the language menu leads to the start page. VitePress can set this only for all pages. */
const Layout = defineComponent(() => {
  const data = useData()
  const theme = computed(() => ({ ...data.theme.value, i18nRouting: data.frontmatter.value.hasTranslation === true }))
  provide(dataSymbol, { ...data, theme })
  return () => h(DefaultTheme.Layout)
})

export default { extends: DefaultTheme, Layout } satisfies Theme
